// SPDX-License-Identifier: BSD-3-Clause
// A state machine of the user's own, sharded in a local cluster.
#include "actors/shard_aware.hpp"
#include "runtime/embed/local_cluster.hpp"
#include "tests/harness/caf/deterministic_system.hpp"

#include <caf/actor_system_config.hpp>
#include <doctest/doctest.h>

namespace quorate::testing::local_keyspace_test {

namespace {

using namespace std::chrono_literals;

/// A command appends its body to the row of its key; "+other" also needs the key "other". A query is a key.
class notes final : public state_machine, public shard_aware {
public:
  [[nodiscard]] std::string_view name() const override { return "notes"; }
  void apply(log_index, std::span<const command_view> commands, machine_state& state,
             std::vector<machine_answer>& answers) override {
    for (const auto& c : commands) {
      const auto value = state.get(c.key).value_or("") + std::string{c.body};
      state.put(std::string{c.key}, value);
      answers.push_back({errc::ok, value});
    }
  }
  [[nodiscard]] machine_answer query(std::string_view key, const store_view& view) const override {
    return {errc::ok, view.get(key).value_or("")};
  }
  [[nodiscard]] std::vector<access_need> needs(const command_view& c) const override {
    std::vector all{access_need::key(access_verb::write, c.key)};
    if (c.body.starts_with('+'))
      all.push_back(access_need::key(access_verb::write, c.body.substr(1)));
    return all;
  }
  [[nodiscard]] std::vector<access_need> needs_to_ask(std::string_view key) const override {
    return {access_need::key(access_verb::read, key)};
  }
  void run_in_shard(std::uint32_t) override {}
  /// No request reaches another shard's rows, so they need no pruning.
  [[nodiscard]] status check_split(const store_view&) const override { return {}; }
};

const machine_row notes_row{"notes", "", [] { return std::make_unique<notes>(); }};

cluster_spec spec_with_notes() {
  auto spec = local_spec("append_log", 3);
  spec.keyspaces = {{.name = "notes", .shards = 4, .machine = "notes"}};
  return spec;
}

class world {
public:
  ~world() {
    cluster.reset();
    det.drain();
  }

  template <class Begin>
  client_reply await(Begin begin) {
    const auto reply = std::make_shared<std::optional<client_reply>>();
    begin([reply](client_reply r) { *reply = std::move(r); });
    REQUIRE(det.run_until([&] { return reply->has_value(); }, 60s));
    return std::move(**reply);
  }
  /// The reply's body, or the name of its error.
  std::string call(std::uint32_t node, request_kind kind, const std::string& key, const std::string& body) {
    const auto reply = await([&](const auto& done) {
      cluster->keyspace("notes").submit(node_id{node}, {token{}, kind, key, payload{body}, 10s}, done);
    });
    return std::string{reply.code == errc::ok ? reply.body.view() : to_string(reply.code)};
  }
  void append_to_all(std::uint32_t node, const std::string& text, const std::string& expected) {
    for (char key = 'a'; key < 'i'; ++key)
      CHECK(call(node, request_kind::write, {key}, text) == expected);
  }
  [[nodiscard]] std::size_t replicas_at(std::uint32_t node) const {
    return cluster->shard_figures(node_id{node}).replicas.size();
  }
  [[nodiscard]] bool all_asleep() const {
    return std::ranges::all_of(cluster->nodes(), [&](node_id node) {
      return std::ranges::all_of(cluster->shard_figures(node).replicas,
                                 [](const auto& entry) { return entry.second.asleep; });
    });
  }

  deterministic_system det{1};
  std::unique_ptr<local_cluster> cluster = std::make_unique<local_cluster>(
      det.system(), spec_with_notes(),
      local_options{.deterministic = true, .verify = true, .machines = {notes_row}});
};

}  // namespace

TEST_CASE("a keyspace of the spec takes requests at once, at any node") {
  initialize();
  caf::actor_system_config config;
  config.set("caf.scheduler.max-threads", 2);
  caf::actor_system system{config};
  local_cluster cluster{system, spec_with_notes(), {.machines = {notes_row}}};
  const auto keyspace = cluster.keyspace("notes");
  CHECK(keyspace.write(node_id{1}, "alice", "x", 60s).get().body.view() == "x");
  CHECK(keyspace.write(node_id{2}, "alice", "y", 60s).get().body.view() == "xy");
  CHECK(keyspace.read(node_id{3}, "alice", "alice", 60s).get().body.view() == "xy");
  CHECK(keyspace.write(node_id{1}, "alice", "+bob", 60s).get().code == errc::cross_shard);
  CHECK(cluster.keyspace("other").write(node_id{1}, "alice", "x", 60s).get().code == errc::no_such_keyspace);
}

TEST_CASE("shards sleep, wake, and keep their data across a crash of all nodes") {
  world w;
  w.append_to_all(1, "x", "x");
  REQUIRE(w.det.run_until([&] { return w.all_asleep(); }, 60s));
  w.append_to_all(2, "y", "xy");
  CHECK(!w.all_asleep());
  for (const auto node : w.cluster->nodes())
    w.cluster->crash(node);
  w.det.drain();
  for (const auto node : w.cluster->nodes())
    w.cluster->restart(node);
  w.append_to_all(3, "z", "xyz");
}

TEST_CASE("a keyspace splits while it takes writes, and its children survive a crash of all nodes") {
  world w;
  std::string expected = "x";
  w.append_to_all(1, "x", expected);
  const auto outcome = std::make_shared<std::optional<errc>>();
  w.cluster->split_keyspace("notes", 8, [outcome](const client_reply& reply) { *outcome = reply.code; });
  for (std::uint32_t round = 0; round < 500 && !outcome->has_value(); ++round) {
    w.append_to_all(1 + round % 3, "y", expected += "y");
    static_cast<void>(w.det.run_until([&] { return outcome->has_value(); }, 100ms));
  }
  REQUIRE(outcome->value_or(errc::unknown_outcome) == errc::ok);
  for (const auto node : w.cluster->nodes())
    w.cluster->crash(node);
  w.det.drain();
  for (const auto node : w.cluster->nodes())
    w.cluster->restart(node);
  w.append_to_all(2, "z", expected += "z");
  // The parents are erased in the end.
  CHECK(w.det.run_until(
      [&] { return w.replicas_at(1) == 8 && w.replicas_at(2) == 8 && w.replicas_at(3) == 8; }, 180s));
  w.append_to_all(3, "!", expected + "!");
}

TEST_CASE("replicas move to an added node and back, and a dropped keyspace leaves nothing") {
  world w;
  w.append_to_all(1, "x", "x");
  REQUIRE(w.await([&](const auto& done) { w.cluster->add_observer("n4", done); }).code == errc::ok);
  REQUIRE(w.det.run_until(
      [&] {
        return w.replicas_at(1) == 3 && w.replicas_at(2) == 3 && w.replicas_at(3) == 3 &&
               w.replicas_at(4) == 3;
      },
      60s));
  w.append_to_all(4, "y", "xy");
  REQUIRE(w.await([&](const auto& done) { w.cluster->remove("n4", done); }).code == errc::ok);
  w.cluster->crash(node_id{4});
  w.append_to_all(2, "z", "xyz");

  REQUIRE(w.await([&](const auto& done) { w.cluster->drop_keyspace("notes", done); }).code == errc::ok);
  CHECK(w.call(1, request_kind::read, "a", "a") == "no_such_keyspace");
  CHECK(w.det.run_until([&] { return w.replicas_at(1) + w.replicas_at(2) + w.replicas_at(3) == 0; }, 60s));
  const auto created = w.await([&](const auto& done) {
    w.cluster->create_keyspace({.name = "notes", .shards = 2, .machine = "notes"}, done);
  });
  REQUIRE(created.code == errc::ok);
  w.append_to_all(3, "new", "new");
}

}  // namespace quorate::testing::local_keyspace_test
