// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/shards/shard_scope.hpp"

#include "actors/memory/memory_store.hpp"
#include "runtime/machines/append_log.hpp"
#include "runtime/machines/kv/key_value.hpp"
#include "runtime/machines/services.hpp"
#include "runtime/replica/command_runner.hpp"
#include "runtime/shards/scoped_machine.hpp"
#include "tests/runtime/machines/tally_machine.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::shard_scope_test {

namespace {

access_need key(std::string_view name) {
  return access_need::key(access_verb::write, name);
}

access_need range(std::string from, std::string to) {
  return {access_verb::read, 0, std::move(from), std::move(to)};
}

/// The refusal in shard 11 of 12, which has {alice}; empty if there is none.
std::string refusal(const shard_scope& scope, const std::vector<access_need>& needs) {
  const auto wrong = check_scope(scope, needs, 11, 12);
  CHECK((!wrong || wrong->code == errc::cross_shard));
  return wrong ? wrong->message : "";
}

bool mentions(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

/// Another routing key of alice's shard.
std::string neighbour() {
  for (int i = 0;; ++i)
    if (auto name = "k" + std::to_string(i); shard_of(name, 12) == 11)
      return name;
}

class keyed_tally final : public tally, public shard_aware {
public:
  [[nodiscard]] std::vector<access_need> needs(const command_view& command) const override {
    if (command.body == "throw")
      throw std::invalid_argument{"unreadable"};
    return {key(command.key)};
  }
  [[nodiscard]] std::vector<access_need> needs_to_ask(std::string_view request) const override {
    return {key(request)};
  }
  void run_in_shard(std::uint32_t count) override { shards = count; }
  std::uint32_t shards = 0;
};

/// Shard 11 of 12.
struct one_shard {
  explicit one_shard(std::unique_ptr<state_machine> inner)
      : machine(make_scoped_machine(std::move(inner), 11, 12)) {}

  errc write(const shard_scope& scope, std::string_view name, std::string_view body) {
    const auto scoped = with_scope(scope, body);
    const std::vector commands{command_view{{}, 0, command_kind::machine, name, scoped.view()}};
    batch_state layer{&state};
    const auto code = run_commands(*machine, log_index{0}, commands, layer).results.at(0).answer.code;
    layer.keep(state);
    return code;
  }

  std::unique_ptr<state_machine> machine;
  memory_store empty;
  batch_state state{&empty};
};

}  // namespace

TEST_CASE("keys map to the shards that stored data depends on") {
  CHECK(shard_of("a", 12) == 4);
  CHECK(shard_of("{alice}/cart", 12) == 11);
  CHECK(shard_of("alice", 12) == 11);
  CHECK(shard_of("{}x", 12) == 0);
  const std::pair<std::string_view, std::string_view> routing[] = {
      {"x{a}{b}", "a"}, {"{}{a}", "{}{a}"}, {"{a", "{a"}, {"}a{", "}a{"},
      {"}{a}", "a"},    {"{{a}}", "{a"},    {"", ""}};
  for (const auto& [name, expected] : routing) {
    CHECK(routing_key(name) == expected);
    CHECK(routing_key(expected) == expected);
  }
}

TEST_CASE("a request with a key may touch only that key's routing key") {
  const shard_scope alice{"{alice}/cart"};
  CHECK(refusal(alice, {key("{alice}/cart"), key("orders/{alice}"), key("alice")}) == "");
  CHECK(refusal(alice, {range("{alice}", "{alice~"), range("x/{alice}/", "x/{alice}0")}) == "");
  CHECK(refusal(alice, {range("a", "a"), {access_verb::admin}}) == "");
  CHECK(mentions(refusal(alice, {key("{alice}/cart"), key(neighbour())}), "the same tag"));
  CHECK(mentions(refusal(alice, {range("{bob}/", "{bob}0")}), "the same tag"));
  for (const auto& wide : {range("{alice}", "{alice~a"), range("{alice}", ""), range("{alice", "{alicf"),
                           range("alice", "alicf")})
    CHECK(mentions(refusal(alice, {wide}), "shard=N"));
  CHECK(mentions(refusal(alice, {{access_verb::write}}), "override needs"));
  CHECK(mentions(refusal({"a"}, {}), "belongs to shard 4"));
}

TEST_CASE("a request for a whole shard may touch any range, and the shard's own keys") {
  CHECK(refusal({}, {{access_verb::write}, range("a", "z"), key("{alice}/cart"), key(neighbour())}) == "");
  CHECK(mentions(refusal({}, {key("a")}), "belongs to shard 4, not to shard 11"));
}

TEST_CASE("scopes and joined responses survive their encoding, and truncated ones are refused") {
  for (const auto size : {0U, 1U, 126U, 127U, 128U, 20'000U}) {
    const std::string name(size, 'k');
    const auto bytes = with_scope({name}, "body");
    const auto parts = split_scope(bytes.view());
    REQUIRE(parts);
    CHECK(parts->scope.key == name);
    CHECK(parts->body == "body");
    CHECK_FALSE(split_scope(bytes.view().substr(0, bytes.size() - 5)));
  }
  CHECK_FALSE(split_scope(with_scope({}, "").view())->scope.key);
  CHECK_FALSE(split_scope(std::string(12, '\xff')));
  const std::vector responses{payload{"one"}, payload{}, payload{"three"}};
  const auto joined = join_responses(responses);
  CHECK(split_responses(joined.view()) == std::vector<std::string_view>{"one", "", "three"});
  CHECK_FALSE(split_responses(joined.view().substr(0, joined.size() - 1)));
}

TEST_CASE("a shard executes the commands within their scopes, and refuses the others of the batch") {
  one_shard s{std::make_unique<keyed_tally>()};
  const auto plus = with_scope({"alice"}, "+");
  std::vector<command_view> commands{{{}, 0, command_kind::machine, "a", plus.view()},
                                     {{}, 0, command_kind::machine, "{alice}", plus.view()},
                                     {{}, 0, command_kind::machine, "{alice}", ""},
                                     {{}, 0, command_kind::node, "tick", "+"}};
  const auto run = run_commands(*s.machine, log_index{0}, commands, s.state);
  CHECK(run.thrown == 0);
  CHECK(run.results[0].answer.code == errc::cross_shard);
  CHECK(run.results[1].answer.body == "{alice}=1");
  CHECK(run.results[2].answer.code == errc::invalid_command);
  CHECK(run.results[3].answer.body == "tick=1");
  CHECK_FALSE(s.state.get("a"));
  CHECK(s.machine->query(with_scope({"alice"}, "{alice}").view(), s.state).body == "1");
  CHECK(s.machine->query(with_scope({"alice"}, "tick").view(), s.state).code == errc::cross_shard);
  CHECK(s.write({"alice"}, "{alice}", "throw") == errc::invalid_command);
}

TEST_CASE("a machine with the default needs runs only requests for a whole shard") {
  one_shard s{std::make_unique<tally>()};
  CHECK(s.write({"alice"}, "alice", "+") == errc::cross_shard);
  CHECK(s.write({}, "alice", "+") == errc::ok);
}

TEST_CASE("a scoped machine has the hooks of the machine inside") {
  auto own = std::make_unique<keyed_tally>();
  const auto& aware = *own;
  services::list list;
  list.emplace(key_value_service, std::make_unique<key_value>());
  list.emplace(own_services_from, std::move(own));
  one_shard s{std::make_unique<services>(std::move(list))};
  CHECK(aware.shards == 12);
  CHECK(s.machine->events().size() == 1);
  CHECK((dynamic_cast<const partial_access&>(*s.machine).redactor_of(key_value_service) != nullptr));
  CHECK(machine_extensions::of(*s.machine).retained_events(key_value_service, s.state).has_value());
  kvs::msg::Command erase;
  erase.mutable_delete_range()->set_key("alice");
  const auto body = with_scope({"alice"}, to_service(key_value_service, erase.SerializeAsString()).view());
  const command_view command{{}, 0, command_kind::machine, "alice", body.view()};
  CHECK(s.machine->frees_space(command));
  CHECK(s.machine->needs(command).at(0).from == "alice");
}

TEST_CASE("the built-in machines allow in a shard what touches one routing key") {
  one_shard store{std::make_unique<key_value>()};
  kvs::msg::Command command;
  const auto write = [&](const shard_scope& scope) {
    return store.write(scope, "", command.SerializeAsString());
  };
  command.mutable_put()->set_key("{alice}/cart");
  command.mutable_put()->set_ttl_ms(1'000);
  CHECK(write({"alice"}) == errc::ok);
  command.mutable_put()->set_ttl_ms(0);
  command.mutable_put()->set_lease(7);
  CHECK(write({"alice"}) == errc::no_such_lease);
  command.mutable_grant()->set_ttl(5);
  command.mutable_grant()->set_id(7);
  CHECK(write({"alice"}) == errc::cross_shard);
  CHECK(write({}) == errc::cross_shard);
  command.mutable_compact()->set_revision(2);
  CHECK(write({"alice"}) == errc::cross_shard);
  CHECK(write({}) == errc::ok);
  command.mutable_txn()->add_success()->mutable_put()->set_key("{alice}/a");
  CHECK(write({"alice"}) == errc::ok);
  command.mutable_txn()->add_failure()->mutable_put()->set_key(neighbour());
  CHECK(write({"alice"}) == errc::cross_shard);

  one_shard log{std::make_unique<append_log>()};
  CHECK(log.write({"alice"}, "{alice}/events", "1") == errc::ok);
  CHECK(log.write({}, "a", "1") == errc::cross_shard);
}

}  // namespace quorate::testing::shard_scope_test
