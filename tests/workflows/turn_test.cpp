// SPDX-License-Identifier: BSD-3-Clause
// Single turns of a run, in states that a cluster takes too long to reach.
#include "runtime/framework/effects/event_table.hpp"
#include "runtime/framework/effects/service_rows.hpp"
#include "runtime/framework/replicated/actor_features.hpp"
#include "tests/workflows/lone_shard.hpp"

#include <set>

namespace workflows_test {

TEST_CASE("below feature level 9, a run takes no started step, heartbeat timeout, awaited signal or start "
          "with a signal") {
  const quorate::probe_view empty;
  for (const auto level : {8U, 9U}) {
    lone_shard shard{empty,
                     [](const Begin& begin, quorate::flow& flow) {
                       flow.set_status_value(begin);
                       if (begin.number == 1)
                         flow.start_sleep(1h);
                       if (begin.number == 2)
                         flow.perform(Square{}, {.heartbeat_timeout = 1s}).value();
                       return flow.receive<Say>().text;
                     },
                     level};
    const auto or_else = [&](errc refusal) { return level == 9 ? errc::ok : refusal; };
    CHECK(shard.send(Begin{"b", 1}) == or_else(errc::precondition_failed));
    CHECK(shard.send(Begin{"c", 2}) == or_else(errc::precondition_failed));
    REQUIRE(shard.send(Begin{"a"}) == errc::ok);
    CHECK(shard.run().status_value().empty() == (level == 8));
    CHECK(shard.send(Guess{"a"}) == or_else(errc::not_spoken));
    const auto signal = quorate::encode_request<quorate::workflow<script>>("script", Nudge{"d"});
    CHECK(shard.execute(quorate::starting_with(signal, quorate::message_name<Begin>(),
                                               quorate::encode_value(Begin{"d"}))) ==
          or_else(errc::invalid_command));
  }
}

TEST_CASE(
    "a run keeps its last 1,000 responses, executes no earlier signal again, and leaves no row behind") {
  const quorate::probe_view empty;
  lone_shard shard{empty, [](const Begin& begin, quorate::flow& flow) -> std::string {
                     flow.respond(flow.receive<guess>(), begin.number);
                     flow.restart_with(Begin{begin.run, begin.number + 1});
                   }};
  REQUIRE(shard.send(Begin{"a"}) == errc::ok);
  const auto send = [&](int id, errc expected = errc::ok) {
    const auto signal = quorate::encode_request<quorate::workflow<script>>("script", Guess{"a"});
    REQUIRE(shard.execute(quorate::awaiting_response(signal, std::to_string(id))) == expected);
    shard.tick();
    return shard.run().restarts();
  };
  for (int id = 0; id <= 1'000; ++id)
    static_cast<void>(send(id));
  CHECK(send(1) == 1'001);
  CHECK(send(0, errc::compacted) == 1'001);
  REQUIRE(shard.execute(quorate::workflow_request("script", built_in::terminate, "a",
                                                  quorate::workflow_wire::Control{})) == errc::ok);
  REQUIRE(shard.execute(quorate::erase_run_request("script", "a")) == errc::ok);
  CHECK(!quorate::actor_features::has_rows(shard.rows, "script"));
}

TEST_CASE("ended steps keep the digest of their messages from feature level 9 on") {
  for (const auto level : {8U, 9U}) {
    const quorate::probe_view empty;
    lone_shard shard{empty,
                     [](const Begin&, quorate::flow& flow) {
                       flow.publish(Square{1});
                       flow.perform<std::int64_t>(Square{2}).value();
                       return flow.receive<Say>().text;
                     },
                     level};
    REQUIRE(shard.send(Begin{"a"}) == errc::ok);
    REQUIRE(shard.report(shard.last_task(), 4) == errc::ok);
    const auto journal = shard.report_with_steps().journal();
    REQUIRE(journal.steps_size() == 3);
    CHECK((journal.steps(0).digest() != 0) == (level == 9));
    CHECK((journal.steps(1).digest() != 0) == (level == 9));
  }
}

TEST_CASE("a worker's report advances its run while the event table is full") {
  const quorate::probe_view empty;
  lone_shard shard{empty, [](const Begin& begin, quorate::flow& flow) {
                     const auto square = *flow.perform<std::int64_t>(Square{begin.number});
                     return std::to_string(*flow.perform<std::int64_t>(Square{square}));
                   }};
  REQUIRE(shard.send(Begin{"a", 2}) == errc::ok);
  // A consumer holds back all events, and the outbox is full.
  shard.rows.put(std::string{quorate::effect_rows::consumer} + "script/squarer", "");
  quorate::effect_tables tables{shard.rows};
  tables.head().set_events(quorate::event_retention{}.events_max);
  tables.head().set_letters(quorate::limits::outbox_letters_max);
  tables.save();

  CHECK(shard.send(Begin{"b", 2}) == errc::overloaded);
  CHECK(shard.report(shard.last_task(), 4) == errc::ok);
  CHECK(shard.report(shard.last_task(), 16) == errc::ok);
  CHECK(shard.run().result() == quorate::encode_value(std::string{"16"}));
}

TEST_CASE("after a restore, the result of a lost task does not answer another task of the same step") {
  const script::function square_length = [](const Begin&, quorate::flow& flow) {
    return std::to_string(*flow.perform<std::int64_t>(Square{std::ssize(flow.receive<Say>().text)}));
  };
  const quorate::probe_view empty;
  lone_shard backup{empty, square_length};
  REQUIRE(backup.send(Begin{"a"}) == errc::ok);
  lone_shard lost{backup.rows, square_length};
  REQUIRE(lost.send(Say{"a", "xx"}) == errc::ok);
  lone_shard restored{backup.rows, square_length};
  REQUIRE(restored.send(Say{"a", "xxx"}) == errc::ok);

  CHECK(restored.report(lost.last_task(), 4) == errc::ok);
  REQUIRE(!quorate::has_ended(restored.run()));
  CHECK(restored.report(restored.last_task(), 9) == errc::ok);
  CHECK(restored.run().result() == quorate::encode_value(std::string{"9"}));
}

TEST_CASE("after a restore, a task has the same ID, and no other has it") {
  const auto id_after = [](const lone_shard& backup, const script::function& body, std::uint64_t index) {
    lone_shard restored{backup.rows, body};
    restored.index = index;
    REQUIRE(restored.send(Nudge{"a"}) == errc::ok);
    restored.tick();
    return quorate::task_id(restored.last_task().ticket());
  };
  std::set<std::string> ids;
  for (const std::string how : {"itself", "call", "other call", "restart"}) {
    CAPTURE(how);
    const script::function body = [how](const Begin& begin, quorate::flow& flow) {
      if (begin.number == 0)
        flow.receive<Nudge>();
      if (begin.number == 0 && how == "restart")
        flow.restart_with(Begin{"a", 1});
      if (begin.number == 0 && how != "itself")
        return *flow.call<script>("script", Begin{how, 1});
      return std::to_string(*flow.perform<std::int64_t>(Square{2}));
    };
    const quorate::probe_view empty;
    lone_shard backup{empty, body};
    REQUIRE(backup.send(Begin{"a"}) == errc::ok);
    CHECK(id_after(backup, body, 10) == id_after(backup, body, 20));
    CHECK(ids.insert(id_after(backup, body, 10)).second);
  }
}

TEST_CASE("below feature level 9, an erasure is refused and ends no run") {
  for (const auto level : {8U, 9U}) {
    const quorate::probe_view empty;
    lone_shard shard{empty, [](const Begin&, quorate::flow& flow) { return flow.receive<Say>().text; },
                     level};
    REQUIRE(shard.send(Begin{"a"}) == errc::ok);
    const auto erase = quorate::erase_run_request("script", "a");
    CHECK(shard.execute(erase) == (level == 8 ? errc::invalid_command : errc::precondition_failed));
    REQUIRE(shard.send(Say{"a", "done"}) == errc::ok);
    CHECK(shard.execute(erase) == (level == 8 ? errc::invalid_command : errc::ok));
  }
}

TEST_CASE("a run that got a wait of over 10 years at feature level 8 takes signals at level 9") {
  const script::function body = [](const Begin&, quorate::flow& flow) {
    static_cast<void>(flow.receive<Nudge>(1h));
    flow.sleep(std::chrono::years{11});
    return std::string{};
  };
  const quorate::probe_view empty;
  lone_shard old{empty, body, 8};
  REQUIRE(old.send(Begin{"a"}) == errc::ok);
  REQUIRE(old.send(Nudge{"a"}) == errc::ok);
  old.time_ms += 7'200'000;
  old.tick();
  REQUIRE(old.send(Nudge{"a"}) == errc::precondition_failed);
  lone_shard upgraded{old.rows, body, 9};
  upgraded.time_ms = old.time_ms;
  CHECK(upgraded.send(Nudge{"a"}) == errc::ok);
}

TEST_CASE("waiting signals have a budget, which each received one returns") {
  std::string text;
  std::uint32_t fitting = 1'000;
  SUBCASE("their number") {}
  SUBCASE("their bytes") {
    text.assign(60'000, 'x');
    fitting = 17;
  }
  const quorate::probe_view empty;
  lone_shard shard{empty, [](const Begin&, quorate::flow& flow) -> std::string {
                     for (;;) {
                       flow.receive<Nudge>();
                       flow.receive<Say>();
                     }
                   }};
  REQUIRE(shard.send(Begin{"a"}) == errc::ok);
  CHECK(shard.send(Say{"a", std::string(70'000, 'x')}) == errc::precondition_failed);
  for (std::uint32_t i = 0; i < fitting; ++i)
    REQUIRE(shard.send(Say{"a", text}) == errc::ok);
  CHECK(shard.send(Say{"a", text}) == errc::precondition_failed);
  // The signal that the run waits for needs no room.
  CHECK(shard.send(Nudge{"a"}) == errc::ok);
  CHECK(shard.send(Say{"a", text}) == errc::ok);
  CHECK(shard.send(Say{"a", text}) == errc::precondition_failed);
  CHECK(shard.run().signals() == fitting);
}

}  // namespace workflows_test
