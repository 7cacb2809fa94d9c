// SPDX-License-Identifier: BSD-3-Clause
// The time of actors' commands, and when and how many of their timers and messages run.
#include "actors/probe_view.hpp"
#include "runtime/framework/effects/effect_tables.hpp"
#include "runtime/framework/effects/effects_driver.hpp"
#include "runtime/framework/effects/service_rows.hpp"
#include "runtime/framework/host/actor_host.hpp"
#include "runtime/framework/replicated/actor_features.hpp"
#include "runtime/framework/replicated/handler_effects.hpp"
#include "runtime/machines/services.hpp"
#include "runtime/state/machine_view.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::effect_timing_test {

using namespace std::chrono_literals;

std::vector<member> three_members() {
  return {{node_id{1}, "n1", {}}, {node_id{2}, "n2", {}}, {node_id{3}, "n3", {}}};
}

/// The clock of n1, which is `error` ahead. Those of its peers are right.
struct first_clock {
  explicit first_clock(duration own_error) : error(own_error) { pass(100h); }

  void pass(duration time) {
    now += time;
    clock.set_own(now, now + error);
  }
  /// Both peers' reports arrive after `delay`. Returns whether they are asked.
  bool hear(duration delay, std::uint64_t answer = 0) {
    wire::Applied report;
    report.set_wall_ms(majority_clock::to_ms(now));
    report.set_answer(answer);
    pass(delay);
    const auto asks = clock.heard(node_id{2}, report);
    return clock.heard(node_id{3}, report) && asks;
  }
  /// Of a command's time, in ms.
  std::optional<std::int64_t> deviation() {
    const auto time = clock.stamp(three_members(), 500ms);
    return time ? std::optional{static_cast<std::int64_t>(*time) - now / 1ms} : std::nullopt;
  }

  duration error;
  time_point now{};
  majority_clock clock{node_id{1}};
};

TEST_CASE("late reports and answers do not put a command's time behind a right clock") {
  for (const duration delay : {1ms, 200ms, 900ms, 2'000ms, 20'000ms}) {
    INFO((delay / 1ms));
    first_clock n1{0s};
    CHECK(n1.hear(delay) == (delay > 250ms));
    for (auto attempt = 0; attempt < 2; ++attempt) {
      CHECK(n1.deviation().value_or(0) == 0);
      CHECK(!n1.hear(delay, n1.clock.question()));
    }
    CHECK(n1.deviation() == 0);
  }
}

TEST_CASE("a node with a wrong clock takes the time from prompt answers") {
  for (const duration error : {-3'600'000ms, -500ms, 500ms, 3'600'000ms}) {
    first_clock n1{error};
    CHECK(n1.hear(1ms));
    CHECK(!n1.hear(1ms));
    n1.hear(20s, n1.clock.question());
    CHECK(!n1.deviation());
    n1.hear(2ms, n1.clock.question());
    CHECK(n1.deviation() == -2);
  }
}

/// A group whose handlers take simulated time: none for "cheap", and 10 ms for "costly". "set" makes 600 timers due.
struct working_group {
  explicit working_group(std::uint32_t level = actor_lifecycle_level) : rows{&nothing, level} {
    host.meters().clock = [] { return now; };
    host.enable(host.features(), rows);
  }

  static actor_host::actor_list actors() {
    replicated_actor worker{"worker"};
    for (const std::string name : {"cheap", "costly", "set"})
      worker.handlers.push_back(
          {.name = name, .response_name = "void", .run = [name](const handler_call& call) {
             now += name == "costly" ? 10ms : 0ms;
             const std::string type{call.message};
             for (auto i = 0; i < 600 && name == "set"; ++i)
               call.effects->schedule(call, type + std::to_string(i), 0, {type, ""});
             return std::string{};
           }});
    return std::make_shared<const std::vector<replicated_actor>>(1, worker);
  }

  machine_answer apply(const payload& body, command_kind kind) {
    std::vector<machine_answer> answers;
    const command_view command{
        .id = {}, .kind = kind, .key = {}, .body = body.view().substr(1), .time_ms = 1};
    host.apply(log_index{1}, std::span{&command, 1}, rows, answers);
    return answers.at(0);
  }
  void call(std::string_view type, std::string_view body = {}) {
    apply(make_actor_request({"worker", type, {}, body}, false).body, command_kind::machine);
  }
  /// Returns how long it took.
  duration tick() {
    const auto began = now;
    effect_wire::Request request;
    request.mutable_tick();
    *request.mutable_pace() = pace;
    const auto answer = apply(encode_effects_request(request), command_kind::node);
    pace = effect_rows::parse<effect_wire::TurnReport>(answer.shown).pace();
    return now - began;
  }

  static inline time_point now{};
  probe_view nothing;
  batch_state rows;
  actor_host host{actors()};
  effect_wire::Pace pace;
};

TEST_CASE("costly timers run a few at a time, also after cheap ones, which run in bulk") {
  working_group group;
  group.call("set", "cheap");
  group.call("set", "costly");
  for (auto i = 0; i < 10; ++i)
    CHECK(group.tick() <= 25ms);
  CHECK(read_effects_head(group.rows).timers() < 600);

  working_group earlier{actor_effects_level};
  earlier.call("set", "costly");
  CHECK(earlier.tick() == 2'560ms);
}

TEST_CASE("busy clients do not starve timers") {
  working_group group;
  group.call("set", "costly");
  duration took{};
  for (auto round = 0; round < 4; ++round) {
    for (auto i = 0; i < 20; ++i)
      group.call("costly");
    took = group.tick();
  }
  CHECK(took == 220ms);
}

void post_letters(machine_state& rows, int count, const std::string& type) {
  effect_tables tables{rows};
  tables.head().set_source(1);
  effect_wire::Letter letter;
  letter.mutable_to()->set_actor("worker");
  letter.set_type(type);
  for (auto i = 0; i < count; ++i)
    tables.post(letter, false);
  tables.save();
}

TEST_CASE("costly messages are delivered a few at a time, and cheap ones in bulk") {
  working_group source;
  working_group target;
  post_letters(source.rows, 1'000, "cheap");
  post_letters(source.rows, 100, "costly");
  courier carrier;
  const auto start = working_group::now;
  for (auto round = 0; round < 60; ++round) {
    const auto began = working_group::now;
    client_reply reply{token{1}, errc::ok, {}};
    const auto send = [&](const std::string&, std::uint32_t, const effect_wire::Request& request) {
      CHECK((round < 10 || request.deliver().letters_size() <= 16));
      const auto answer = target.apply(encode_effects_request(request), command_kind::node);
      CHECK(target.apply(encode_effects_request(request), command_kind::node).body == answer.body);
      reply.body = payload{answer.body};
      reply.shown = payload{answer.shown};
      return reply.id;
    };
    static_cast<void>(carrier.deliver(source.rows, read_effects_head(source.rows), send, began));
    carrier.on(reply, working_group::now);
    CHECK(working_group::now - began <= 25ms);
  }
  CHECK(working_group::now - start == 1s);
}

TEST_CASE("another member delivers a message that waits while later ones are acknowledged") {
  probe_view nothing;
  batch_state whole{&nothing};
  const auto of_machine = state_of_service(whole, static_cast<service_id>(store_keys::machine.front()));
  const auto rows = state_of_service(*of_machine, actor_service);
  post_letters(*rows, 20, "cheap");
  effects_driver second{{node_id{2}}};
  for (std::uint64_t number = 1; number <= 6; ++number) {
    effect_tables tables{*rows};
    tables.acknowledge({&number, 1});
    tables.head().set_acks(number);
    tables.head().set_courier(1);
    tables.save();
    second.read_head(whole, {});
    CHECK(second.step(whole, three_members(), 500ms, number * 100ms).requests.empty() == (number < 6));
  }
}

TEST_CASE("a job belongs to the first member, unless that is dead or slow") {
  const auto members = three_members();
  std::array<duty_turn, 3> turns;
  node_id keeper{1};
  std::uint64_t progress = 0;
  time_point now = 1h;
  // The first member, 3, learns of new work 5 ms before the others. Returns how long the work has waited.
  const auto work = [&](bool is_dead, bool is_slow) {
    now += 1s;
    std::pair<time_point, node_id> earliest{time_point::max(), {}};
    for (std::uint32_t id = 1; id <= (is_dead ? 2U : 3U); ++id) {
      const auto heard = now + (id == 3 ? 0ms : 5ms);
      const duty_roster group{node_id{id}, members, 500ms, node_id{3}, is_slow && id == 3};
      earliest = std::min(earliest, {turns.at(id - 1).begins(group, keeper, progress, heard), node_id{id}});
      turns.at(id - 1).rest();
    }
    keeper = earliest.second;
    ++progress;
    return earliest.first - now;
  };
  for (const auto is_dead : {true, false}) {
    CHECK(work(false, false) == 0ms);
    CHECK(keeper == node_id{3});
    CHECK(work(is_dead, !is_dead) == 505ms);
    std::map<duration, int> waits;
    for (int job = 0; job < 20; ++job)
      ++waits[work(is_dead, !is_dead)];
    CHECK(keeper == node_id{1});
    CHECK(waits == std::map<duration, int>{{5ms, 16}, {55ms, 4}});
  }
}

TEST_CASE("a courier learns a keyspace's size from a shard that refuses its letters") {
  probe_view nothing;
  batch_state rows{&nothing};
  effect_tables tables{rows};
  tables.head().set_source(1);
  effect_wire::Letter letter;
  letter.mutable_to()->set_keyspace("k");
  tables.post(letter, false);
  tables.save();

  courier carrier;
  effect_wire::Request sent;
  const auto send = [&](const std::string&, std::uint32_t, effect_wire::Request request) {
    sent = std::move(request);
    return token{1};
  };
  time_point now{};
  const auto exchange = [&](errc code, std::uint32_t shards) {
    now += 1min;
    static_cast<void>(carrier.deliver(rows, tables.head(), send, now));
    effect_wire::Receipt receipt;
    receipt.set_shards(shards);
    carrier.on({token{1}, code, payload{receipt.SerializeAsString()}}, now);
    return std::pair{sent.deliver().letters_size(), sent.deliver().shards()};
  };
  for (const auto shards : {1U, 4U}) {
    CHECK(exchange(errc::not_spoken, 0) == std::pair{1, 1U});
    CHECK(exchange(errc::ok, shards) == std::pair{0, 1U});
  }
  CHECK(exchange(errc::not_spoken, 0) == std::pair{1, 4U});
  CHECK(exchange(errc::not_spoken, 0) == std::pair{1, 4U});
}

TEST_CASE("a shard that lags in an actor's version still tells a courier its keyspace's size") {
  probe_view nothing;
  batch_state whole{&nothing};
  const auto of_machine = state_of_service(whole, static_cast<service_id>(store_keys::machine.front()));
  const auto rows = state_of_service(*of_machine, actor_service);
  actor_features::write(*rows, "worker", {.version = 2});
  effect_tables tables{*rows};
  tables.head().set_source(1);
  effect_wire::Letter letter;
  letter.mutable_to()->set_keyspace("k");
  tables.post(letter, false);
  tables.save();

  effects_driver first{{.self = node_id{1}, .versioned_actors = {"worker"}}};
  first.read_head(whole, {});
  const auto refused = first.step(whole, three_members(), 500ms, 1s).requests.at(0);
  CHECK(awaits_version(refused.body.view(), nothing, 8));
  first.on({refused.id, errc::not_spoken, {}}, 1s);
  const auto probe = first.step(whole, three_members(), 500ms, 1100ms).requests.at(0);
  CHECK(!awaits_version(probe.body.view(), nothing, 8));
}

TEST_CASE("a question is not proposed in a group below level 8, whose replicas may not know questions") {
  for (const auto is_question : {false, true}) {
    probe_view nothing;
    batch_state whole{&nothing};
    const auto of_machine = state_of_service(whole, static_cast<service_id>(store_keys::machine.front()));
    const auto rows = state_of_service(*of_machine, actor_service);
    effect_tables tables{*rows};
    tables.head().set_source(1);
    effect_wire::Letter letter;
    letter.mutable_to()->set_actor("worker");
    if (is_question)
      letter.mutable_ask();
    tables.post(letter, false);
    tables.save();
    effects_driver first{{node_id{1}}};
    first.read_head(whole, {});
    const auto deliver = first.step(whole, three_members(), 500ms, 1s).requests.at(0).body;
    CHECK(awaits_version(deliver.view(), nothing, 7) == is_question);
    CHECK(!awaits_version(deliver.view(), nothing, 8));
  }
}

}  // namespace quorate::testing::effect_timing_test
