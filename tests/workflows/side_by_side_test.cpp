// SPDX-License-Identifier: BSD-3-Clause
// Steps that a run starts without waiting, the waits for them, and their cancellation.
#include "tests/workflows/program.hpp"

namespace workflows_test {

namespace {

using quorate::run_status;

template <class Value>
std::string fate_of(const quorate::step_result<Value>& result) {
  CHECK(result.cancelled() == (result.reason() == "cancelled"));
  return result ? "ok" : result.reason();
}

void serve_all(office& o) {
  serve_squares(o, [](const Square& task, const quorate::event_info&) { return task.number * task.number; },
                {.concurrency = 16});
}

}  // namespace

TEST_CASE("a run waits for one or all of the steps that it has started") {
  office o{[](const Begin& begin, quorate::flow& flow) {
    if (begin.number < 0)
      return std::string{"child"};
    const auto timer = flow.start_sleep(2s);
    const auto question = flow.start_ask<accounts>("bank", Add{"ada", 5});
    const auto task = flow.start_perform<std::int64_t>(Square{3});
    const auto call = flow.start_call<script>("script", Begin{"b", -1});
    const auto sum = *flow.wait(question);
    const auto [square, text, slept] = flow.wait_all(task, call, timer);
    return std::to_string(sum) + " " + std::to_string(*square) + " " + *text + " " + fate_of(slept);
  }};
  serve_all(o);
  o.start("a");
  CHECK(o.result("a") == "5 9 child ok");
  std::string steps;
  for (const auto& step : o.show("a").steps)
    steps += step.text + (step.ended ? "; " : " open; ");
  CHECK(
      steps ==
      R"(start sleep; start ask "bank" workflows_test::Add; start perform workflows_test::Square; )"
      R"(start call "script" workflows_test::Begin for "b"; wait for step 2; wait for step 3, step 4, step 1; )");
}

TEST_CASE("the first of steps and signals wins, also if they came while the run was busy") {
  for (const auto is_busy : {false, true}) {
    office o{[is_busy](const Begin&, quorate::flow& flow) {
      std::vector<quorate::awaitable> open{flow.start_sleep(30s), flow.start_sleep(10s),
                                           quorate::flow::signal<Say>()};
      std::string names = "abs";
      if (is_busy)
        flow.sleep(1min);
      std::string order;
      while (!open.empty()) {
        const auto winner = flow.wait_first(open);
        order += names[winner];
        names.erase(winner, 1);
        open.erase(open.begin() + static_cast<std::ptrdiff_t>(winner));
      }
      return order + " " + flow.receive<Say>().text;
    }};
    o.start("a");
    o.cluster.run_for(20s);
    REQUIRE(o.cluster.call(o.runs, Nudge{"a"}));
    REQUIRE(o.cluster.call(o.runs, Say{"a", "kept"}));
    o.cluster.run_for(1min);
    CHECK(o.result("a") == "bsa kept");
  }
}

TEST_CASE("a run keeps a window of tasks open, beyond the size of one page") {
  office o{[](const Begin& begin, quorate::flow& flow) {
    std::vector<quorate::started_step<std::int64_t>> open;
    std::int64_t sum = 0;
    for (std::int64_t next = 1; next <= begin.number || !open.empty();) {
      for (; next <= begin.number && open.size() < 8; ++next)
        open.push_back(flow.start_perform<std::int64_t>(Square{next}));
      const auto done = open.begin() + static_cast<std::ptrdiff_t>(flow.wait_first(open));
      sum += *flow.wait(*done);
      open.erase(done);
    }
    return std::to_string(sum);
  }};
  serve_all(o);
  o.start("a", 150);
  CHECK(o.result("a") == "1136275");
  CHECK(o.show("a").steps.size() == 300);
}

TEST_CASE("a run learns what became of a cancelled step") {
  office o{[](const Begin& begin, quorate::flow& flow) {
    if (begin.number < 0) {
      try {
        return flow.receive<Say>().text;
      } catch (const quorate::cancelled&) {
        if (begin.run == "stubborn")
          return std::string{};
        throw;
      }
    }
    std::vector<quorate::started_step<std::string>> calls;
    for (const auto* key : {"own", "stubborn", "foreign"})
      calls.push_back(flow.start_call<script>("script", Begin{key, -1}));
    const auto timer = flow.start_sleep(1h);
    const auto task = flow.start_perform<std::int64_t>(Square{});
    flow.receive<Nudge>();
    const auto question = flow.start_ask<accounts>("bank", Add{"ada", 5});
    flow.cancel(question);
    flow.cancel(timer);
    flow.cancel(task);
    for (const auto& call : calls)
      flow.cancel(call);
    auto text = fate_of(flow.wait(timer));
    text += " " + fate_of(flow.wait(question));
    text += " " + fate_of(flow.wait(task));
    for (const auto& result : flow.wait_all(calls))
      text += " " + fate_of(result);
    return text;
  }};
  o.start("foreign", -1);
  o.start("a");
  o.cluster.run_until_idle();
  REQUIRE(o.cluster.call(o.runs, Nudge{"a"}));
  auto has_begun = false;
  serve_squares(o, [&](const Square&, const quorate::event_info&) { return std::int64_t{has_begun = true}; });
  CHECK(o.result("a") == "cancelled ok cancelled cancelled ok cancelled");
  CHECK(!has_begun);
  CHECK(o.show("own").status == run_status::cancelled);
  CHECK(o.show("foreign").status == run_status::running);
}

TEST_CASE("a run's cancellation interrupts a wait, unless that is for a question, and the steps go on") {
  office o{[](const Begin&, quorate::flow& flow) {
    const auto task = flow.start_perform<std::int64_t>(Square{4});
    const auto question = flow.start_ask<accounts>("bank", Halve{"ada"});
    const auto text = fate_of(flow.wait(question));
    try {
      return text + " " + fate_of(flow.wait(task));
    } catch (const quorate::cancelled&) {
      return text + " interrupted " + std::to_string(*flow.wait(task));
    }
  }};
  o.start("a");
  CHECK(o.show("a").reason.starts_with(R"(Step 2, start ask "bank")"));
  REQUIRE(o.cluster.call(o.runs, quorate::cancel_run{"a"}));
  o.add("ada", 2);
  REQUIRE(o.cluster.call(o.runs, quorate::retry_run{"a"}));
  o.cluster.run_until_idle();
  serve_all(o);
  CHECK(o.result("a") == "ok interrupted 16");
}

TEST_CASE("a started step times out, and a started task is repeated while the run waits elsewhere") {
  office o{[](const Begin&, quorate::flow& flow) {
    const auto repeated = flow.start_perform<std::int64_t>(Square{1}, {.pause = 10ms});
    const auto late = flow.start_perform<std::int64_t>(Square{2}, {.pause = 1h, .timeout = 3s});
    flow.sleep(5s);
    return std::to_string(*flow.wait(repeated)) + " " + fate_of(flow.wait(late));
  }};
  serve_squares(o, [](const Square& task, const quorate::event_info& info) -> caf::result<std::int64_t> {
    if (task.number == 2 || info.attempt < 3)
      return caf::make_error(caf::sec::runtime_error);
    return std::int64_t{info.attempt};
  });
  o.start("a");
  CHECK(o.result("a") == "3 timed out");
}

TEST_CASE("a mistake with started steps stops the run, and says why") {
  const auto body = [](bool is_changed) {
    return [is_changed](const Begin& begin, quorate::flow& flow) {
      flow.sleep(1ms);
      if (begin.number == 0)
        flow.wait(quorate::started_step<void>{}).value();
      if (begin.number == 1)
        return std::to_string(flow.wait_first(std::vector<quorate::awaitable>{}));
      while (begin.number == 2)
        flow.start_sleep(1h);
      const auto timer = flow.start_sleep(1h);
      const auto signal = quorate::flow::signal<Nudge>();
      return std::to_string(is_changed ? flow.wait_first({signal, timer}) : flow.wait_first({timer, signal}));
    };
  };
  office o{body(false)};
  for (std::int64_t number = 0; number < 4; ++number)
    o.start(std::to_string(number), number);
  o.deploy(body(true));
  REQUIRE(o.cluster.call(o.runs, Nudge{"3"}));
  CHECK(contains(o.show("0").reason, "started_step is empty"));
  CHECK(contains(o.show("1").reason, "from 1 to 1,000"));
  CHECK(contains(o.show("2").reason, "At most 256"));
  CHECK(contains(o.show("3").reason, "Step 3 was wait for the first of step 2, workflows_test::Nudge"));
}

}  // namespace workflows_test
