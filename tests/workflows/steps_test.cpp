// SPDX-License-Identifier: BSD-3-Clause
// The steps of a workflow.
#include "tests/workflows/program.hpp"

namespace workflows_test {

namespace {

std::string square_once(const Begin& begin, quorate::flow& flow) {
  const auto result = flow.perform<std::int64_t>(Square{begin.number}, {.attempts_max = 3, .pause = 100ms});
  return result ? std::to_string(*result) : result.reason();
}

}  // namespace

TEST_CASE("a start is idempotent, and a rejection before the first wait refuses it") {
  office o{[](const Begin& begin, quorate::flow& flow) {
    flow.send<accounts>("bank", Add{"ada", 1});
    if (begin.number < 0)
      throw quorate::rejection{"negative"};
    if (begin.number == 13)
      throw std::logic_error{"unlucky"};
    flow.receive<Nudge>();
    return std::to_string(*flow.ask<accounts>("bank", Add{"ada", -begin.number}));
  }};
  CHECK(quorate::error_message(o.cluster.call(o.runs, Begin{"a", -1}).error()) == "negative");
  CHECK(contains(quorate::error_message(o.cluster.call(o.runs, Begin{"a", 13}).error()), "unlucky"));
  CHECK(o.result("a").starts_with("not_found"));
  CHECK(!o.cluster.call(o.runs, Nudge{"a"}));
  o.start("a", 5);
  CHECK(o.cluster.call(o.runs, Begin{"a", 5}) == false);
  CHECK(o.result("a", 1s).starts_with("wait_timeout"));
  REQUIRE(o.cluster.call(o.runs, Nudge{"a"}));
  CHECK(o.result("a") == "run_failed: not enough");
  CHECK(!o.cluster.call(o.runs, Nudge{"a"}));
  CHECK(o.add("ada", 0) == 1);
}

TEST_CASE("early signals wait in order, and a receive ends at its timeout") {
  office o{[](const Begin&, quorate::flow& flow) {
    flow.receive<Nudge>();
    std::string heard;
    while (const auto next = flow.receive<Say, Nudge>(1min))
      heard += std::holds_alternative<Say>(*next) ? std::get<Say>(*next).text : "!";
    return heard;
  }};
  o.start("a");
  for (const auto* text : {"x", "y"})
    REQUIRE(o.cluster.call(o.runs, Say{"a", text}));
  CHECK(o.show("a").waiting_signals == 2);
  for (auto i = 0; i < 2; ++i)
    REQUIRE(o.cluster.call(o.runs, Nudge{"a"}));
  o.cluster.skip(50s);
  REQUIRE(o.cluster.call(o.runs, Say{"a", "z"}));
  o.cluster.skip(50s);
  CHECK(o.show("a").status == quorate::run_status::running);
  o.cluster.skip(11s);
  CHECK(o.result("a") == "xy!z");
}

TEST_CASE("the timer of an earlier wait does not end a later one") {
  office o{[](const Begin&, quorate::flow& flow) {
    auto beats = 0;
    while (flow.receive<Say>(1h))
      ++beats;
    return std::to_string(beats);
  }};
  o.start("a");
  for (auto i = 0; i < 3; ++i) {
    o.cluster.skip(50min);
    REQUIRE(o.cluster.call(o.runs, Say{"a", "beat"}));
  }
  o.cluster.skip(59min);
  CHECK(o.show("a").status == quorate::run_status::running);
  o.cluster.skip(1min);
  CHECK(o.result("a") == "3");
}

TEST_CASE("time and random numbers are the same in each replay") {
  office o{[](const Begin&, quorate::flow& flow) {
    const auto began = flow.now();
    const auto drawn = static_cast<std::int64_t>(flow.random().below(1'000'000));
    flow.ask<accounts>("bank", Add{"ada", drawn}).value();
    flow.sleep(1h);
    const auto left = *flow.ask<accounts>("bank", Add{"ada", -drawn});
    flow.sleep_until(began + 3h);
    return std::to_string(left) + " " + std::to_string((flow.now() - began) / 1h);
  }};
  o.start("a");
  for (auto i = 0; i < 3; ++i) {
    CHECK(o.show("a").waiting.value().text == "sleep");
    o.cluster.skip(1h);
  }
  CHECK(o.result("a") == "0 3");
}

TEST_CASE("a fan-out returns its results in the order of the questions") {
  office o{[](const Begin& begin, quorate::flow& flow) {
    std::vector<Add> questions;
    questions.reserve(static_cast<std::size_t>(begin.number));
    for (std::int64_t i = 0; i < begin.number; ++i)
      questions.push_back({"n" + std::to_string(i), i - 1});
    std::string all;
    for (const auto& result : flow.ask_all<accounts>("bank", questions, 1h))
      all += (result ? std::to_string(*result) : result.reason()) + ",";
    return all.substr(0, 19) + std::to_string(std::ranges::count(all, ','));
  }};
  o.start("none");
  o.start("many", 1'000);
  CHECK(o.result("none") == "0");
  CHECK(o.result("many") == "not enough,0,1,2,3,1000");
  CHECK(
      contains(quorate::error_message(o.cluster.call(o.runs, Begin{"more", 1'001}).error()), "1,000 steps"));
}

TEST_CASE("a question that has timed out cannot answer a later step") {
  office o{[](const Begin&, quorate::flow& flow) {
    const auto first = flow.ask<accounts>("bank", Add{"ada", 1}, 0ms);
    const auto second = flow.ask<accounts>("bank", Add{"ada", 10});
    return std::string{first.timed_out() ? "late " : "early "} + std::to_string(*second);
  }};
  o.start("a");
  CHECK(o.result("a") == "late 10");
}

TEST_CASE("a task is repeated under one ID, and fails its step after the last attempt") {
  std::map<std::int64_t, std::vector<std::string>> seen;
  office o{square_once};
  serve_squares(o, [&](const Square& task, const quorate::event_info& info) -> caf::result<std::int64_t> {
    seen[task.number].push_back(info.id);
    if (task.number == 0)
      return quorate::reject_task("zero");
    if (task.number < 0 || info.attempt < 3)
      return caf::make_error(caf::sec::runtime_error, "attempt " + std::to_string(info.attempt));
    return task.number * task.number;
  });
  o.start("never", -1);
  o.start("refused", 0);
  o.start("third", 7);
  CHECK(o.result("never") == "attempt 3");
  CHECK(o.result("refused") == "zero");
  CHECK(o.result("third") == "49");
  CHECK(seen[7] == std::vector<std::string>(3, seen[7].at(0)));
  CHECK(seen[-1].size() == 3);
  CHECK(seen[0].size() == 1);
  CHECK(seen[0].at(0) != seen[7].at(0));
}

TEST_CASE("the tasks of one run are open together, and a worker that never responds fails them") {
  office o{[](const Begin&, quorate::flow& flow) {
    return flow.perform_all<std::int64_t>(std::vector<Square>{{1}, {2}, {3}}, {.attempts_max = 1})[2]
        .reason();
  }};
  const auto held = std::make_shared<std::vector<caf::response_promise>>();
  const auto worker = o.cluster.system().spawn([held](caf::event_based_actor* self) -> caf::behavior {
    return {[=](const Square&, const quorate::event_info&) {
              return held->emplace_back(self->make_response_promise());
            },
            [](const quorate::subscription_ended&) {}};
  });
  o.cluster.serve_tasks<script, Square, std::int64_t>(
      "script", "squarer", worker, {.concurrency = 8, .handler_timeout = 5s, .attempts_max = 1});
  o.start("a");
  CHECK(o.cluster.run_until([&] { return held->size() == 3; }, 4s));
  CHECK(contains(o.result("a"), "handler_timeout"));
  CHECK(o.cluster.dead_letters().empty());
  held->clear();
}

TEST_CASE("a result of the wrong type is a failure of the task") {
  office o{[](const Begin&, quorate::flow& flow) {
    return flow.perform<std::string>(Square{2}, {.attempts_max = 1}).reason();
  }};
  serve_squares(o, [](const Square&, const quorate::event_info&) { return std::int64_t{4}; });
  o.start("a");
  CHECK(o.result("a") == "The worker's result is int64_t, but the step needs std::string.");
}

TEST_CASE("a run calls others, also those that have ended or fail") {
  office o{[](const Begin& begin, quorate::flow& flow) -> std::string {
    if (begin.run == "selfish")
      return *flow.call<script>("script", begin);
    if (begin.run != "parent") {
      flow.sleep(1s);
      if (begin.number < 0)
        throw quorate::rejection{"negative"};
      return text_of(flow.caller());
    }
    std::string all;
    for (const auto& result : flow.call_all<script>("script", {{"old", 1}, {"new", 1}, {"bad", -1}},
                                                    quorate::call_options{.join_existing = true}))
      all += (result ? *result : result.reason()) + ";";
    return all;
  }};
  o.start("old");
  CHECK(o.result("old") == "0  -");
  o.start("parent");
  CHECK(o.result("parent") == "0  -;4 script parent;negative;");
  CHECK(o.show("parent").steps.at(0).text ==
        R"(call "script" workflows_test::Begin (3 times) for "old", "new", "bad")");
  o.start("selfish");
  CHECK(contains(o.show("selfish").reason, "A run cannot call its own key"));
}

TEST_CASE("a run that calls again after a timeout takes one of the called run's 100 places") {
  office o{[](const Begin& begin, quorate::flow& flow) -> std::string {
    if (begin.run == "child")
      return flow.receive<Say>().text;
    const quorate::call_options hasty{.timeout = 0ms, .cancel_abandoned = false};
    for (auto i = 0; i < begin.number; ++i)
      if (const auto early = flow.call<script>("script", Begin{"child"}, hasty); !early.timed_out())
        return early.reason();
    flow.set_status("patient");
    const auto result = flow.call<script>("script", Begin{"child"});
    return result ? *result : result.reason();
  }};
  o.start("hasty", 110);
  for (auto seconds = 0; seconds < 120 && o.show("hasty").status_text != "patient"; ++seconds)
    o.cluster.run_for(1s);
  CHECK(o.show("hasty").waiting.value().text == R"(call "script" workflows_test::Begin for "child")");
  for (auto i = 1; i < 100; ++i)
    o.start(std::to_string(i));
  o.cluster.run_until_idle();
  o.start("too many");
  CHECK(contains(o.show("too many").reason, "100 other runs wait for this run already."));

  // Its reply finds a caller that has ended.
  REQUIRE(o.cluster.call(o.runs, quorate::terminate_run{"1"}));
  REQUIRE(o.cluster.call(o.runs, Say{"child", "done"}));
  CHECK(o.result("hasty") == "done");
  CHECK(o.result("99") == "done");
  CHECK(o.result("1").starts_with("run_terminated"));
  CHECK(o.cluster.dead_letters().empty());
}

TEST_CASE("restart_with keeps the signals, and a long journal spans pages") {
  office o{[](const Begin& begin, quorate::flow& flow) {
    std::int64_t bytes = begin.number;
    for (auto i = 0; i < 6; ++i) {
      const auto said = flow.receive<Say>();
      if (said.text.empty())
        return std::to_string(bytes);
      bytes += static_cast<std::int64_t>(said.text.size());
    }
    flow.restart_with(Begin{begin.run, bytes});
  }};
  o.start("a");
  std::vector<quorate::test_cluster::reply<void>> sent;
  sent.reserve(16);
  for (auto i = 0; i < 16; ++i)
    sent.push_back(o.cluster.request(o.runs, Say{"a", std::string(5'000, 'x')}));
  REQUIRE(sent.back().get());
  CHECK(o.show("a").steps.size() == 5);
  REQUIRE(o.cluster.call(o.runs, Say{"a", ""}));
  CHECK(o.result("a") == "80000");
}

}  // namespace workflows_test
