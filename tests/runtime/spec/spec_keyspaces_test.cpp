// SPDX-License-Identifier: BSD-3-Clause
#include "actors/protobuf_versions.hpp"
#include "runtime/node/setup/node_of_spec.hpp"
#include "tests/runtime/machines/tally_machine.hpp"
#include "tests/runtime/spec/spec_fixture.hpp"

namespace quorate::testing::spec_keyspaces_test {

using namespace spec_fixture;

namespace {

std::string with_keys(const std::string& keys) {
  return with("protocol = \"paxos\"", keys);
}

}  // namespace

TEST_CASE("a spec's keyspaces have defaults, and accept other spellings") {
  const auto spec = spec_of(with_keys(R"(keyspaces = [ { name = "users" },
    { Name = "log", shards = 4, replicas = 1, machine = "Append-Log", protocol = "Paxos" }, ]
    limits { move_bytes = 2 MiB }
    timeouts { rules = 1m })"));
  CHECK((spec.keyspaces == std::vector<keyspace_spec>{{"users", 12, 3, "key_value", ""},
                                                      {"log", 4, 1, "append_log", "paxos"}}));
  const auto shards = node_of_spec(spec, spec.nodes[0], disk_id{1}, boot_id{1}).shards;
  CHECK(fields_text(shards.keyspaces.at(1)) ==
        R"(name: "log" shards: 4 replicas: 1 machine: "append_log" protocol: "paxos")");
  CHECK(shards.move_bytes == 2 << 20);
  CHECK(shards.rules_valid_for == std::chrono::minutes{1});
  CHECK(shards.machines.at("key_value")()->name() == "key_value");
  const auto own =
      node_of_spec(spec, spec.nodes[0], disk_id{1}, boot_id{1}, [] { return std::make_unique<tally>(); });
  CHECK(own.shards.machines.at(spec.machine)()->name() == "tally");
}

TEST_CASE("a keyspace with automatic shards names no count, and its two times reach the planner") {
  const auto spec = spec_of(with_keys(R"(keyspaces = [ { name = "a", shards = "Auto" } ]
    timeouts { split_after = 2s, split-interval = 3min })"));
  const auto shards = node_of_spec(spec, spec.nodes[0], disk_id{1}, boot_id{1}).shards;
  CHECK(shards.keyspaces.at(0).auto_shards());
  CHECK(shards.keyspaces.at(0).shards() == 0);
  CHECK(shards.split_after == std::chrono::seconds{2});
  CHECK(shards.split_interval == std::chrono::minutes{3});
}

TEST_CASE("every node but a standby holds shards, unless the spec says otherwise") {
  const auto settings = [](const std::string& keys) {
    const auto spec = spec_of(with("name = \"n2\",", "name = \"n2\", " + keys + ","));
    return node_of_spec(spec, spec.nodes[1], disk_id{1}, boot_id{1}).shards;
  };
  CHECK(settings("votes = false").holds_shards);
  CHECK_FALSE(settings("shards = false").holds_shards);
  CHECK_FALSE(settings("standby = true").holds_shards);
  CHECK(settings("standby = true, shards = 1").holds_shards);
  CHECK(settings("zone = \"EU-west.1a\"").zone == "EU-west.1a");
}

TEST_CASE("a mistake in a spec's keyspaces names the key") {
  std::string many = "keyspaces = [";
  for (int i = 0; i < 65; ++i)
    many += "{ name = \"k" + std::to_string(i) + "\" },";
  const std::pair<std::string, std::string> mistakes[] = {
      {with_keys(R"(keyspaces = [ "users" ])"), "cluster.keyspaces[0]: must be a dictionary such as"},
      {with_keys(R"(keyspaces { name = "users" })"), "cluster.keyspaces: must be a list"},
      {with_keys("keyspaces = [ { shards = 2 } ]"), "cluster.keyspaces[0].name: missing"},
      {with_keys(R"(keyspaces = [ { name = "a/b" } ])"), "is not a valid name"},
      {with_keys(R"(keyspaces = [ { name = "a" }, { name = "a" } ])"),
       "already the name of cluster.keyspaces[0]"},
      {with_keys(R"(keyspaces = [ { name = "a", shards = 0 } ])"),
       "shards: 0 is out of range: must be from 1 to 1024"},
      {with_keys(R"(keyspaces = [ { name = "a", shards = "many" } ])"),
       R"(must be a whole number or "auto")"},
      {with_keys("timeouts { split-after = 1ms }"), "split-after: 1ms is out of range"},
      {with_keys(R"(keyspaces = [ { name = "a", replicas = 10 } ])"), "must be from 1 to 9"},
      {with_keys(R"(keyspaces = [ { name = "a", replica = 1 } ])"), "did you mean replicas?"},
      {with_keys(R"(keyspaces = [ { name = "a", machine = "bank" } ])"), "machine: \"bank\" is not known"},
      {with_keys(R"(keyspaces = [ { name = "a", protocol = "zab" } ])"), "protocol: \"zab\" is not known"},
      {with_keys(many + "]"), "at most 64"},
      {with_keys("limits { move-bytes = 1000 }"), "move-bytes: 1000 is out of range"},
      {with_keys("timeouts { rules = 25h }"), "cluster.timeouts.rules"},
      {with("name = \"n2\",", R"(name = "n2", zone = "",)"), "is not a valid zone"},
  };
  for (const auto& [text, expected] : mistakes) {
    const auto message = message_of(parse_spec(text, known()));
    CHECK_MESSAGE(message.find(expected) != std::string::npos, message);
  }
}

}  // namespace quorate::testing::spec_keyspaces_test
