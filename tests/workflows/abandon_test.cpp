// SPDX-License-Identifier: BSD-3-Clause
// Abandoned tasks and calls, and the cancellation of runs at their limits.
#include "tests/workflows/program.hpp"

namespace workflows_test {

namespace {

using quorate::run_status;

/// A number below 0 makes a run wait for a Say. Any other calls the run "child" with these options.
script::function parent_and_child(quorate::call_options options) {
  return [options](const Begin& begin, quorate::flow& flow) {
    if (begin.number < 0)
      return flow.receive<Say>().text;
    const auto result = flow.call<script>("script", Begin{"child", -1}, options);
    return result ? *result : result.reason();
  };
}

/// Describes the actor "bank" as if it were a workflow.
struct mistaken_bank {
  static constexpr std::string_view keyspace = accounts::keyspace;
  static std::string key(const Add& add) { return add.name; }
  std::int64_t run(const Add&, quorate::flow&) const { return 0; }
};

}  // namespace

TEST_CASE("a worker does not begin a task that no run waits for") {
  office o{[](const Begin& begin, quorate::flow& flow) {
    const auto timeout = flow.key() == "late" ? std::optional<quorate::flow_duration>{1s} : std::nullopt;
    const auto result = flow.perform<std::int64_t>(Square{begin.number}, {.timeout = timeout});
    return result ? std::to_string(*result) : result.reason();
  }};
  for (std::int64_t number = 1; const auto* key : {"cancelled", "terminated", "erased", "late", "waiting"})
    o.start(key, number++);
  REQUIRE(o.cluster.call(o.runs, quorate::cancel_run{"cancelled"}));
  for (const auto* key : {"terminated", "erased"})
    REQUIRE(o.cluster.call(o.runs, quorate::terminate_run{key}));
  REQUIRE(o.cluster.call(o.runs, quorate::erase_run{"erased"}));
  REQUIRE(o.result("late") == "timed out");

  std::vector<std::int64_t> begun;
  const auto square = [&](const Square& task, const quorate::event_info&) {
    begun.push_back(task.number);
    return task.number * task.number;
  };
  serve_squares(o, square);
  CHECK(o.result("waiting") == "25");
  serve_squares(o, square, {}, "renamed");
  o.cluster.run_for(15s);
  CHECK(begun == std::vector<std::int64_t>{5});
}

TEST_CASE("callers that no longer wait leave room for others") {
  for (const std::string how : {"timeout", "cancel", "terminate"}) {
    CAPTURE(how);
    office o{[&how](const Begin& begin, quorate::flow& flow) {
      if (begin.number != 100)
        return parent_and_child({})(begin, flow);
      const auto timeout = how == "timeout" ? std::optional<quorate::flow_duration>{1s} : std::nullopt;
      const quorate::call_options options{.timeout = timeout, .cancel_abandoned = false};
      flow.call_all<script>("script", std::vector(100, Begin{"child", -1}), options).front().ignore();
      return std::string{};
    }};
    o.start("many", 100);
    o.cluster.run_for(2s);
    if (how == "cancel")
      REQUIRE(o.cluster.call(o.runs, quorate::cancel_run{"many"}));
    if (how == "terminate")
      REQUIRE(o.cluster.call(o.runs, quorate::terminate_run{"many"}));
    o.cluster.run_until_idle();
    o.start("next");
    CHECK(o.show("child").status == run_status::running);
    REQUIRE(o.cluster.call(o.runs, Say{"child", "done"}));
    CHECK(o.result("next") == "done");
  }
}

TEST_CASE("a call can cancel the run that it has started") {
  office o{parent_and_child({.timeout = 1h})};
  auto expected = run_status::cancelled;
  SUBCASE("with its parent") {
    o.start("parent");
    REQUIRE(o.cluster.call(o.runs, quorate::cancel_run{"parent"}));
  }
  SUBCASE("when its parent is terminated") {
    o.start("parent");
    REQUIRE(o.cluster.call(o.runs, quorate::terminate_run{"parent"}));
  }
  SUBCASE("at its timeout") {
    o.start("parent");
    o.cluster.run_until_idle();
    o.cluster.skip(61min);
  }
  SUBCASE("but not one that a client has started") {
    o.start("child", -1);
    o.start("parent");
    REQUIRE(o.cluster.call(o.runs, quorate::cancel_run{"parent"}));
    expected = run_status::running;
  }
  SUBCASE("but not one that another call has started") {
    o.start("first");
    o.cluster.run_until_idle();
    o.start("parent");
    REQUIRE(o.cluster.call(o.runs, quorate::cancel_run{"parent"}));
    expected = run_status::running;
  }
  CHECK(o.show("child").status == expected);
}

TEST_CASE("a run that calls an actor which is no workflow can be terminated") {
  office o{[](const Begin&, quorate::flow& flow) {
    return flow.call<mistaken_bank>("bank", Add{"ada", 1}).reason();
  }};
  static_cast<void>(o.cluster.request(o.runs, Begin{"a"}));
  REQUIRE(o.cluster.call(o.runs, quorate::terminate_run{"a"}));
  CHECK(o.show("a").status == run_status::terminated);
}

TEST_CASE("braces after a call's input are a timeout unless they name options") {
  office o{[](const Begin& begin, quorate::flow& flow) -> std::string {
    if (begin.number < 0)
      return flow.receive<Say>().text;
    const Begin child{"child", -1};
    flow.call<script>("script", child, {1s}).ignore();
    flow.call_all<script>("script", {child}, {1s}).front().ignore();
    flow.call<script>("script", child, quorate::call_options{.timeout = 1s}).ignore();
    static_cast<void>(flow.call_all<script>("script", {}, std::nullopt));
    return *flow.call<script>("script", child, {});
  }};
  o.start("child", -1);
  o.start("parent");
  o.cluster.run_for(10s);
  REQUIRE(o.cluster.call(o.runs, Say{"child", "done"}));
  CHECK(o.result("parent") == "done");
}

TEST_CASE("an interrupted step tells which of its items have succeeded") {
  office o{[](const Begin& begin, quorate::flow& flow) -> std::string {
    if (begin.number < 0)
      return flow.receive<Say>().text;
    std::string seen = std::to_string(flow.interrupted_results<std::string>().size());
    try {
      static_cast<void>(flow.call_all<script>("script", {{"a", -1}, {"b", -1}, {"c", -1}}));
    } catch (const quorate::cancelled&) {
      flow.sleep(1s);
      for (const auto& result : flow.interrupted_results<std::string>())
        seen += ", " + (result ? *result : result.reason());
    }
    return seen;
  }};
  o.start("parent");
  o.cluster.run_until_idle();
  REQUIRE(o.cluster.call(o.runs, Say{"a", "done"}));
  REQUIRE(o.cluster.call(o.runs, quorate::terminate_run{"c"}));
  o.cluster.run_until_idle();
  REQUIRE(o.cluster.call(o.runs, quorate::cancel_run{"parent"}));
  CHECK(o.result("parent") == "0, done, timed out, terminated");
}

TEST_CASE("a run that has stopped at its limit undoes its work when it is cancelled") {
  office o{[](const Begin& begin, quorate::flow& flow) -> std::string {
    const std::vector<Add> credits(500, {"ada", 1});
    const std::vector<Add> debits(500, {"ada", -1});
    std::int64_t paid = 0;
    try {
      for (;; ++paid)
        static_cast<void>(flow.ask_all<accounts>("bank", credits));
    } catch (const quorate::cancelled&) {
      // The interrupted step has counted too.
      flow.ask<accounts>("bank", Add{"ada", -500}).value();
      for (paid += begin.number; paid > 1; --paid)
        static_cast<void>(flow.ask_all<accounts>("bank", debits));
      throw;
    }
  }};
  std::int64_t surplus = 0;
  auto expected = run_status::cancelled;
  SUBCASE("within the further room") {}
  SUBCASE("and stops again beyond it") {
    surplus = 1;
    expected = run_status::stopped;
  }
  o.start("a", surplus);
  REQUIRE(contains(o.show("a").reason, "restart_with"));
  CHECK(o.add("ada", 0) == 1'000);
  REQUIRE(o.cluster.call(o.runs, quorate::cancel_run{"a"}));
  CHECK(o.show("a").status == expected);
  CHECK(o.add("ada", 0) == 0);
}

TEST_CASE("a wait of over 10 years stops its run, also while an earlier timer is set") {
  office o{[](const Begin&, quorate::flow& flow) {
    static_cast<void>(flow.receive<Nudge>(1h));
    flow.sleep(std::chrono::years{11});
    return std::string{};
  }};
  o.start("a");
  REQUIRE(o.cluster.call(o.runs, Nudge{"a"}));
  o.cluster.skip(2h);
  CHECK(contains(o.show("a").reason, "10 years"));
  CHECK(o.cluster.call(o.runs, Nudge{"a"}));
}

TEST_CASE("only an ended run can be erased, and its timer goes with it") {
  office o{[](const Begin&, quorate::flow& flow) {
    flow.set_retention(1h);
    return flow.receive<Say>().text;
  }};
  o.start("a");
  CHECK(
      contains(quorate::error_message(o.cluster.call(o.runs, quorate::erase_run{"a"}).error()), "not ended"));
  REQUIRE(o.cluster.call(o.runs, Say{"a", "first"}));
  CHECK(o.cluster.call(o.runs, quorate::erase_run{"a"})->status == run_status::completed);
  CHECK(!o.cluster.call(o.runs, quorate::erase_run{"a"}));
  CHECK(o.result("a").starts_with("not_found"));
  o.start("a");
  o.cluster.skip(59min);
  REQUIRE(o.cluster.call(o.runs, Say{"a", "second"}));
  o.cluster.skip(30min);
  CHECK(o.result("a") == "second");
}

TEST_CASE("all runs with a prefix and a status can be controlled at once") {
  office o{parent_and_child({})};
  for (const auto* key : {"a1", "a2", "a3", "a4", "b1"})
    o.start(key, -1);
  REQUIRE(o.cluster.call(o.runs, Say{"a2", "done"}));
  const quorate::run_filter running{.prefix = "a", .statuses = {run_status::running}, .limit = 2};
  CHECK(o.cluster.control_runs<script>("script", running, quorate::cancel_run{{}, "all"}) == 3U);
  CHECK(o.result("a4") == "run_cancelled: all");
  CHECK(o.cluster.control_runs<script>("script", {}, quorate::erase_run{}) == 4U);
  CHECK(o.cluster.list_runs<script>("script")->runs.at(0).key == "b1");
  CHECK(!o.cluster.control_runs<script>("missing", {}, quorate::retry_run{}));
}

}  // namespace workflows_test
