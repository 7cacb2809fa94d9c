// SPDX-License-Identifier: BSD-3-Clause
// Cancelling, stopping, upgrading, listing and erasing runs.
#include "tests/workflows/program.hpp"

#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/lsan_interface.h>
#endif

namespace workflows_test {

namespace {

using quorate::run_status;

std::string pay_and_wait(const Begin&, quorate::flow& flow) {
  flow.ask<accounts>("bank", Add{"ada", 1}).value();
  return flow.receive<Say>().text;
}

std::string sleep_first(const Begin& begin, quorate::flow& flow) {
  flow.sleep(1s);
  return pay_and_wait(begin, flow) + "!";
}

}  // namespace

TEST_CASE("a cancellation waits for an open question, and interrupts one step") {
  office o{[](const Begin& begin, quorate::flow& flow) -> std::string {
    flow.ask<accounts>("bank", Add{"ada", 5}).value();
    try {
      flow.sleep(1h);
    } catch (const quorate::cancelled& why) {
      flow.sleep(1s);
      flow.ask<accounts>("bank", Add{"ada", -5}).value();
      if (begin.number == 0)
        throw;
      return why.reason;
    }
    return "slept";
  }};
  static_cast<void>(o.cluster.request(o.runs, Begin{"early"}));
  REQUIRE(o.cluster.call(o.runs, quorate::cancel_run{"early", "no need"}));
  o.start("late", 1);
  CHECK(o.show("late").waiting.value().text == "sleep");
  for (const auto* reason : {"first", "second"})
    REQUIRE(o.cluster.call(o.runs, quorate::cancel_run{"late", reason}));
  CHECK(o.result("early") == "run_cancelled: no need");
  CHECK(o.result("late") == "first");
  CHECK(o.add("ada", 0) == 0);
  CHECK(!o.cluster.call(o.runs, quorate::cancel_run{"other"}));
}

TEST_CASE("a cancelled run does not begin again") {
  office o{[](const Begin& begin, quorate::flow& flow) -> std::string {
    try {
      flow.sleep(1h);
    } catch (const quorate::cancelled&) {
      flow.send<accounts>("bank", Add{"ada", 1});
    }
    flow.restart_with(begin);
  }};
  o.start("a");
  REQUIRE(o.cluster.call(o.runs, quorate::cancel_run{"a", "enough"}));
  CHECK(o.result("a") == "run_cancelled: enough");
  o.cluster.run_until_idle();
  CHECK(o.add("ada", 0) == 1);
}

TEST_CASE("a bug in the target stops the run, and a retry asks again") {
  office o{[](const Begin&, quorate::flow& flow) {
    const auto results = flow.ask_all<accounts>("bank", std::vector<Halve>{{"ada"}, {"bob"}}, 1min);
    return std::string{results[0] && results[1] ? "halved" : "failed"};
  }};
  o.add("bob", 8);
  o.start("a");
  CHECK(o.show("a").status == run_status::stopped);
  CHECK(o.cluster.list_runs<script>("script", {.statuses = {run_status::stopped}})->runs.size() == 1);
  o.cluster.skip(1h);
  o.add("ada", 8);
  REQUIRE(o.cluster.call(o.runs, quorate::retry_run{"a"}));
  CHECK(o.result("a") == "halved");
  CHECK(o.add("ada", 0) == 4);
  CHECK(o.add("bob", 0) == 4);
  CHECK(o.cluster.list_runs<script>("script", {.statuses = {run_status::stopped}})->runs.empty());
}

TEST_CASE("a release that cannot replay a run stops it, and loses neither its signal nor its result") {
  const std::vector<std::pair<script::function, std::string>> faulty{
      {sleep_first, R"(Step 1 was ask "bank" workflows_test::Add, but this program does sleep)"},
      {[](const Begin&, quorate::flow&) { return "done"; }, "ends before it"},
      {[](const Begin&, quorate::flow&) -> std::string { throw quorate::rejection{"no"}; }, "ends before it"},
      {[](const Begin&, quorate::flow&) -> std::string { throw 1; }, "threw an exception"},
      {[](const Begin& begin, quorate::flow& flow) {
         auto text = pay_and_wait(begin, flow);
         flow.send<accounts>("bank", Add{"ada", 100});
         flow.send<accounts>("misspelled", Add{"ada", 1});
         return text;
       },
       R"("misspelled" has no command)"}};
  office o{pay_and_wait};
  for (std::size_t i = 0; i < faulty.size(); ++i)
    o.start(std::to_string(i));
  for (std::size_t i = 0; i < faulty.size(); ++i) {
    o.deploy(faulty[i].first);
    REQUIRE(o.cluster.call(o.runs, Say{std::to_string(i), "hello"}));
    const auto run = o.show(std::to_string(i));
    CHECK(run.status == run_status::stopped);
    CHECK_MESSAGE(contains(run.reason, faulty[i].second), run.reason);
    CHECK(o.cluster.call(o.runs, quorate::retry_run{std::to_string(i)})->status == run_status::stopped);
  }
  o.deploy(pay_and_wait);
  for (std::size_t i = 0; i < faulty.size(); ++i) {
    REQUIRE(o.cluster.call(o.runs, quorate::retry_run{std::to_string(i)}));
    CHECK(o.result(std::to_string(i)) == "hello");
  }
  CHECK(o.add("ada", 0) == 5);
}

TEST_CASE("an upgrade keeps each run's version, and finds a release that replays differently") {
  office o{pay_and_wait};
  o.start("old");
  auto started = 0;
  const auto gated = [](const Begin& begin, quorate::flow& flow) {
    return flow.version() >= 2 ? sleep_first(begin, flow) : pay_and_wait(begin, flow);
  };
  o.cluster.upgrade(release(gated, 2), [&] { o.start("during" + std::to_string(started++)); });
  o.start("new");
  REQUIRE(o.cluster.call(o.runs, Say{"new", "hi"}));
  CHECK(o.result("new") == "hi!");
  o.cluster.run_for(3s);
  CHECK(o.add("ada", 0) == started + 2);
  CHECK(o.show("old").version == 1);
  CHECK_THROWS_WITH_AS(o.cluster.upgrade(release(sleep_first, 3)), doctest::Contains("Step 1 was ask"),
                       std::runtime_error);
}

TEST_CASE("a function that catches the interruption cannot go on") {
#ifdef __SANITIZE_ADDRESS__
  // The only way out of the endless loop skips the destructors of the function's variables.
  const __lsan::ScopedDisabler leaks_expected;
#endif
  office o{[](const Begin& begin, quorate::flow& flow) -> std::string {
    flow.receive<Nudge>();
    for (auto attempt = 0; begin.number == 0 || attempt < 3; ++attempt) {
      try {
        return std::to_string(*flow.ask<accounts>("bank", Add{"ada", 1}));
      } catch (...) {
        flow.set_status("failed");
      }
    }
    return "gave up";
  }};
  o.start("thrice", 1);
  o.start("for ever");
  for (const auto* key : {"thrice", "for ever"})
    REQUIRE(o.cluster.call(o.runs, Nudge{key}));
  for (const auto* key : {"thrice", "for ever"})
    CHECK(contains(o.show(key).reason, "catch (...)"));
  CHECK(o.add("ada", 0) == 0);
}

TEST_CASE("a run stops at its limit of steps, and can be terminated") {
  office o{[](const Begin&, quorate::flow& flow) -> std::string {
    flow.sleep(1ms);
    for (;;)
      flow.publish(Square{});
  }};
  o.start("a");
  o.cluster.skip(1s);
  CHECK(contains(o.show("a").reason, "restart_with"));
  REQUIRE(o.cluster.call(o.runs, quorate::terminate_run{"a"}));
  CHECK(o.result("a") == "run_terminated: the run was terminated");
  CHECK(!o.cluster.call(o.runs, quorate::retry_run{"a"}));
}

TEST_CASE("after its retention a key starts again, and the old run's task cannot reach the new one") {
  office o{[](const Begin& begin, quorate::flow& flow) {
    flow.set_retention(1h);
    return std::to_string(*flow.perform<std::int64_t>(Square{begin.number}));
  }};
  o.start("a", 2);
  REQUIRE(o.cluster.call(o.runs, quorate::terminate_run{"a"}));
  o.cluster.skip(59min);
  CHECK(o.cluster.call(o.runs, Begin{"a", 2}) == false);
  o.cluster.skip(2min);
  CHECK(o.cluster.list_runs<script>("script")->runs.empty());
  o.start("a", 3);
  const auto worker = o.cluster.system().spawn([]() -> caf::behavior {
    return {[](const Square& task, const quorate::event_info&) { return task.number * task.number; },
            [](const quorate::subscription_ended&) {}};
  });
  o.cluster.serve_tasks<script, Square, std::int64_t>("script", "squarer", worker);
  CHECK(o.result("a") == "9");
}

TEST_CASE("the pages of a list hold each selected run of all shards once, in order") {
  office o{[](const Begin& begin, quorate::flow& flow) {
    return begin.number % 2 == 0 ? "done" : flow.receive<Say>().text;
  }};
  const std::vector<std::string> keys{"", "a", std::string{"a\0", 2}, "ab", "a\xff", "b", "c", "\xff"};
  for (std::size_t i = 0; i < keys.size(); ++i)
    o.start(keys[i], static_cast<std::int64_t>(i));
  const auto listed = [&](quorate::run_filter filter) {
    std::vector<std::string> found;
    filter.limit = 3;
    for (std::optional<std::string> next = ""; next;) {
      filter.from = *next;
      const auto page = o.cluster.list_runs<script>("script", filter);
      REQUIRE(page);
      for (const auto& run : page->runs)
        found.push_back(run.key);
      next = page->next;
    }
    return found;
  };
  CHECK(listed({}) == keys);
  CHECK(listed({.prefix = "a"}) == std::vector(keys.begin() + 1, keys.begin() + 5));
  CHECK(listed({.prefix = "\xff"}) == std::vector{keys.back()});
  CHECK(listed({.statuses = {run_status::running}}) == std::vector{keys[1], keys[3], keys[5], keys[7]});
}

}  // namespace workflows_test
