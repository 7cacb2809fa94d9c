// SPDX-License-Identifier: BSD-3-Clause
// The stored timers and events of replicated actors, and the courier's protocol.
#include "actors/prng.hpp"
#include "runtime/framework/effects/courier.hpp"
#include "runtime/framework/effects/event_table.hpp"
#include "runtime/framework/host/actor_host.hpp"
#include "runtime/framework/replicated/handler_effects.hpp"
#include "runtime/state/machine_view.hpp"

#include "actors/probe_view.hpp"

#include <doctest/doctest.h>

using namespace quorate;
using namespace std::chrono_literals;

namespace effect_tables_test {

struct empty_rows {
  probe_view nothing;
  batch_state rows{&nothing};
};

TEST_CASE("timers come out in the order of a sorted list, whatever is replaced and cancelled") {
  empty_rows state;
  prng random{3};
  std::map<std::string, std::pair<std::uint64_t, int>>
      expected;  // by name: the due time, and the step that set it
  for (auto step = 0; step < 3'000; ++step) {
    effect_tables tables{state.rows};
    const auto now = tables.advance_time(static_cast<std::uint64_t>(step));
    effect_wire::Letter timer;
    timer.set_timer(std::to_string(random.below(30)));
    timer.set_time_ms(now + random.below(60));
    if (random.chance(30)) {
      CHECK(tables.cancel(timer.to(), timer.timer()) == (expected.erase(timer.timer()) == 1));
    } else {
      expected[timer.timer()] = {timer.time_ms(), step};
      tables.schedule(timer);
    }
    const auto first = std::ranges::min_element(expected, {}, [](const auto& one) { return one.second; });
    const auto is_due = first != expected.end() && first->second.first <= now;
    CHECK(tables.take_due_timer().value_or(effect_wire::Letter{}).timer() == (is_due ? first->first : ""));
    if (is_due)
      expected.erase(first);
    CHECK(tables.head().timers() == expected.size());
    tables.save();
  }
}

TEST_CASE("retention stops at a cursor, which only its current holder moves") {
  empty_rows state;
  effect_wire::Head head;
  event_table events{state.rows, head, {.events_max = 3}};
  const auto consume = [&](std::uint64_t holder, std::uint64_t epoch, std::uint64_t done) {
    effect_wire::Request::Consume request;
    request.set_name("mailer");
    request.set_holder(holder);
    request.set_epoch(epoch);
    request.set_done(done);
    return std::get<effect_wire::Grant>(events.consume(request));
  };
  CHECK(consume(7, 0, 0).epoch() == 1);
  for (auto i = 0; i < 3; ++i) {
    CHECK(events.make_room());
    events.append({});
  }
  CHECK(!events.make_room());
  CHECK(consume(8, 1, 3).wait_ms() == 10'000);
  head.set_now_ms(10'000);
  CHECK(consume(8, 0, 3).epoch() == 10'000);
  CHECK(consume(7, 1, 3).cursor() == 0);
  CHECK(!events.make_room());
  CHECK(consume(8, 10'000, 1).cursor() == 1);
  CHECK(events.make_room());
  CHECK(head.event_erased() == 1);
}

TEST_CASE("a user sees only the events of readable keys") {
  effect_wire::Event event;
  event.mutable_from()->set_actor("bank");
  event.set_body("secret");
  const auto visible = [&](const access_need& range) {
    return redact_actor_event(event.SerializeAsString(), std::span{&range, 1}).find("secret") !=
           std::string::npos;
  };
  CHECK(visible({access_verb::read, 0, "bank/", "bank0"}));
  CHECK(!visible(access_need::key(access_verb::read, "bank/")));
  event.mutable_from()->set_key("alice");
  CHECK(visible(access_need::key(access_verb::read, "bank/alice")));
  CHECK(!visible(access_need::key(access_verb::read, "bank/alic")));
}

/// One group with an actor whose message "send" sends its body to the keyspace "far", where "take" appends it to a row.
struct relay_group : empty_rows {
  explicit relay_group(std::string_view keyspace) {
    host.set_shard(keyspace, 0);
    host.enable(host.features(), rows);
  }

  static actor_host::actor_list actors() {
    replicated_actor relay{"relay"};
    relay.is_in_every_keyspace = true;
    replicated_actor sink{.name = "sink", .keyspace = "far"};
    relay.handlers.push_back({.name = "send", .response_name = "void", .run = [](const handler_call& call) {
                                call.effects->send(call,
                                                   {"take", std::string{call.message},
                                                    call.message == "slash" ? "sink/" : "sink", "k", "far"});
                                return std::string{};
                              }});
    relay.handlers.push_back({.name = "spread", .response_name = "void", .run = [](const handler_call& call) {
                                for (auto i = 0; i < 500; ++i)
                                  call.effects->send(call, {"spread", "", "relay"});
                                return std::string{};
                              }});
    relay.handlers.push_back({.name = "repeat", .response_name = "void", .run = [](const handler_call& call) {
                                call.effects->schedule(call, "again", 0, {"repeat", ""});
                                return std::string{};
                              }});
    sink.handlers.push_back({.name = "take", .response_name = "void", .run = [](const handler_call& call) {
                               call.writable->put("taken",
                                                  call.rows.get("taken").value_or("").append(call.message));
                               return std::string{};
                             }});
    sink.handlers.back().is_internal = true;
    sink.handlers.back().key_of = [](std::string_view) { return "k"; };
    return std::make_shared<const std::vector<replicated_actor>>(std::vector{relay, sink});
  }

  machine_answer apply(const payload& body, command_kind kind, machine_state& state) {
    std::vector<machine_answer> answers;
    const command_view command{
        .id = {}, .kind = kind, .key = {}, .body = body.view().substr(1), .time_ms = 1};
    host.apply(log_index{1}, std::span{&command, 1}, state, answers);
    return answers.at(0);
  }
  machine_answer send(std::string_view text, machine_state& state) {
    return apply(make_actor_request({"relay", "send", {}, text}, false).body, command_kind::machine, state);
  }

  void call(std::string_view message) {
    CHECK(
        apply(make_actor_request({"relay", message, {}, ""}, false).body, command_kind::machine, rows).code ==
        errc::ok);
  }
  /// Returns how many timers and letters have run.
  std::uint64_t tick() {
    const auto before = read_effects_head(rows).ticks();
    effect_wire::Request request;
    request.mutable_tick();
    apply(encode_effects_request(request), command_kind::node, rows);
    return read_effects_head(rows).ticks() - before;
  }
  void repair(effect_wire::Repair::Action action) {
    effect_wire::Request request;
    request.mutable_repair()->set_action(action);
    CHECK(apply(encode_effects_request(request), command_kind::machine, rows).code == errc::ok);
  }

  /// Has a new courier deliver the outbox in `source` to this group, and loses the acknowledgement.
  void receive(const store_view& source, command_kind kind = command_kind::node) {
    const auto to_here = [&](const std::string&, std::uint32_t, const effect_wire::Request& request) {
      apply(encode_effects_request(request), kind, rows);
      return token{1};
    };
    static_cast<void>(courier{}.deliver(source, read_effects_head(source), to_here, 1s));
  }

  actor_host host{actors()};
};

TEST_CASE("a restored source repeats no old message and loses no new one, and clients cannot deliver") {
  relay_group source{""};
  relay_group target{"far"};
  source.send("a", source.rows);
  target.receive(source.rows, command_kind::machine);
  CHECK(!target.rows.get("taken"));
  batch_state lost{&source.rows};
  source.send("b", lost);
  target.receive(lost);
  target.receive(lost);
  CHECK(target.rows.get("taken") == "ab");
  source.host.skip_past(source.rows, 42);
  source.send("c", source.rows);
  target.receive(source.rows);
  CHECK(target.rows.get("taken") == "abc");
}

/// A group with a courier, and the target of its letters.
struct carried_letters {
  /// Delivers the waiting letters, and takes the receipts. Returns when the courier wants to run again.
  time_point deliver(time_point now) {
    std::optional<machine_answer> answer;
    const auto send = [&](const std::string&, std::uint32_t, effect_wire::Request request) {
      request.clear_pace();  // so that the target takes all letters of a Deliver
      answer = target.apply(encode_effects_request(request), command_kind::node, target.rows);
      return token{1};
    };
    for (;;) {
      const auto again_at = carrier.deliver(source.rows, read_effects_head(source.rows), send, now);
      if (!answer)
        return again_at;
      carrier.on({token{1}, answer->code, payload{std::move(answer->body)}}, now);
      answer.reset();
    }
  }
  void erase(std::span<const std::uint64_t> numbers) {
    effect_tables tables{source.rows};
    static_cast<void>(tables.acknowledge(numbers));
    tables.save();
  }
  /// Returns the number of letters in the Ack that is due.
  std::size_t acknowledge(time_point now) {
    const auto numbers = carrier.take_acknowledgements(source.rows, 2s, now);
    erase(numbers);
    return numbers.size();
  }

  relay_group source{""};
  relay_group target{"far"};
  courier carrier;
};

TEST_CASE("letters that follow each other are delivered at once and acknowledged together") {
  carried_letters letters;
  letters.source.send("a", letters.source.rows);
  letters.deliver(1s);
  CHECK(letters.acknowledge(1s) == 1);
  for (const time_point now : {1'010ms, 1'020ms, 1'099ms}) {
    letters.source.send("b", letters.source.rows);
    CHECK(letters.deliver(now) == 1'100ms);
    CHECK(letters.acknowledge(now) == 0);
  }
  CHECK(letters.target.rows.get("taken") == "abbb");
  CHECK(letters.acknowledge(1'100ms) == 3);
  CHECK(letters.deliver(1'100ms) == time_point::max());
}

TEST_CASE("a full Ack does not wait for the pause") {
  carried_letters letters;
  for (auto i = 0; i < 2 * 8'192 + 1; ++i)
    letters.source.send("", letters.source.rows);
  letters.deliver(1s);
  CHECK(letters.acknowledge(1s) == 8'192);
  CHECK(letters.acknowledge(1s) == 8'192);
  CHECK(letters.acknowledge(1s) == 0);
  CHECK(letters.acknowledge(1'100ms) == 1);
}

TEST_CASE("a new courier finds the letters behind those that were acknowledged") {
  carried_letters letters;
  for (const auto* text : {"a", "b", "c", "d", "e"})
    letters.source.send(text, letters.source.rows);
  const auto first = read_effects_head(letters.source.rows).outbox_first();
  letters.erase(std::array{first + 1, first + 2, first + 4});
  letters.deliver(1s);
  letters.source.send("f", letters.source.rows);
  letters.deliver(1s);
  CHECK(letters.target.rows.get("taken") == "adf");
}

TEST_CASE("a Tick ends early if its handlers write much, and does not run the timers that it sets") {
  relay_group spreading{""};
  spreading.call("spread");
  CHECK(spreading.tick() == 5);
  relay_group repeating{""};
  repeating.call("repeat");
  CHECK(repeating.tick() == 1);
}

TEST_CASE("a paused group runs no timer and takes no message") {
  relay_group source{""};
  relay_group target{"far"};
  source.send("a", source.rows);
  target.call("repeat");
  target.repair(effect_wire::Repair::PAUSE);
  target.receive(source.rows);
  CHECK((target.tick() == 0 && !target.rows.get("taken")));
  target.repair(effect_wire::Repair::RESUME);
  target.receive(source.rows);
  CHECK((target.tick() == 1 && target.rows.get("taken") == "a"));
}

TEST_CASE("a restored group starts paused only under another name") {
  relay_group group{"far"};
  group.call("repeat");
  group.host.skip_past(group.rows, 42);
  CHECK(group.tick() == 1);
  group.host.set_shard("copy", 0);
  group.host.skip_past(group.rows, 43);
  CHECK(group.tick() == 0);
}

TEST_CASE("no worker gets an earlier epoch after a restore") {
  relay_group group{"far"};
  const auto claim = [](machine_state& rows, std::uint64_t holder, std::uint64_t epoch,
                        std::uint64_t now_ms) {
    effect_tables tables{rows};
    tables.advance_time(now_ms);
    effect_wire::Request::Consume request;
    request.set_holder(holder);
    request.set_epoch(epoch);
    const auto grant = std::get<effect_wire::Grant>(event_table{rows, tables.head()}.consume(request));
    tables.save();
    return grant.epoch();
  };
  const auto saved = claim(group.rows, 1, 0, 1'000);
  batch_state lost{&group.rows};
  claim(lost, 2, 0, 20'000);
  const auto latest = claim(lost, 3, 0, 40'000);
  CHECK(latest > saved);
  group.host.skip_past(group.rows, 42);
  CHECK(claim(group.rows, 1, saved, 41'000) > latest);
}

TEST_CASE("effects are refused below feature level 6, and a client's when the outbox is full") {
  relay_group source{""};
  batch_state old{&source.rows, 5};
  CHECK(source.send("a", old).code == errc::not_spoken);
  const std::string large(1'000'000, 'x');
  auto accepted = 0;
  while (accepted < 100 && source.send(large, source.rows).code == errc::ok)
    ++accepted;
  CHECK(accepted == 68);
  CHECK(source.send("a", source.rows).code == errc::overloaded);
}

TEST_CASE("an actor's name with a slash does not reach an internal message") {
  relay_group source{""};
  CHECK(source.send("slash", source.rows).code == errc::precondition_failed);
}

TEST_CASE("below level 10, a message gets its target's keyspace only when every member's program names it") {
  relay_group source{""};
  source.rows.erase(std::string{"\0sink@far", 9});
  batch_state old{&source.rows, 9};
  source.send("a", old);
  CHECK(read_effects_head(old).inbox_next() == 1);
}

}  // namespace effect_tables_test
