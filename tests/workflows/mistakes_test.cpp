// SPDX-License-Identifier: BSD-3-Clause
// Ordinary mistakes in a workflow: an inserted step, a noexcept helper, and a result that differs between replicas.
#include "tests/workflows/program.hpp"

#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/lsan_interface.h>
#endif

namespace workflows_test {

namespace {

/// Begins with a step of the kind that the input selects, whose messages contain `amount`.
script::function paying(std::int64_t amount, bool requires_same_messages = false) {
  return [=](const Begin& begin, quorate::flow& flow) {
    if (requires_same_messages)
      flow.require_same_messages();
    if (begin.run == "ask")
      static_cast<void>(flow.ask_all<accounts>("bank", std::vector<Add>{{"ada", 1}, {"bob", amount}}));
    else if (begin.run == "send")
      flow.send<accounts>("bank", Add{"ada", amount});
    else if (begin.run == "publish")
      flow.publish(Square{amount});
    else if (begin.run == "open task")
      flow.perform(Square{amount}).value();
    else if (begin.run == "timed-out task")
      flow.perform(Square{amount}, {.timeout = 1ms}).ignore();
    else
      flow.ask<accounts>("bank", Add{"ada", 1}).value();
    return flow.receive<Say>().text;
  };
}

const std::vector<std::string>& changed_runs() {
  static const std::vector<std::string> keys{"ask", "open task", "publish", "send", "timed-out task"};
  return keys;
}

void start_paying_runs(office& o) {
  for (const auto& key : changed_runs())
    o.start(key);
  o.start("unchanged");
  o.cluster.run_for(30s);  // after a flush, a restart replays nothing
}

std::vector<quorate::run_info> checked_runs(office& o) {
  auto page = o.cluster.list_runs<script>("script", {.check = true});
  REQUIRE(page);
  return std::move(page->runs);
}

// NOLINTNEXTLINE(bugprone-exception-escape): the mistake under test
void sleep_without_exceptions(quorate::flow& flow) noexcept {
  flow.sleep(1ms);
}

struct step_at_scope_end {
  // NOLINTNEXTLINE(bugprone-exception-escape): the mistake under test
  ~step_at_scope_end() { flow.sleep(1ms); }
  quorate::flow& flow;
};

// NOLINTNEXTLINE(bugprone-exception-escape): the mistake under test
std::int64_t value_without_exceptions(const quorate::step_result<std::int64_t>& result) noexcept {
  return *result;
}

}  // namespace

TEST_CASE("a check lists the runs whose recorded steps now send other messages, which a retry can accept") {
  office o{paying(2)};
  start_paying_runs(o);
  CHECK(checked_runs(o).empty());
  o.deploy(paying(3));
  std::vector<std::string> listed;
  for (const auto& run : checked_runs(o)) {
    listed.push_back(run.key);
    CHECK(!run.continues);
    CHECK_MESSAGE(contains(run.problem, "but this program sends another message there"), run.problem);
  }
  CHECK(listed == changed_runs());
  REQUIRE(o.cluster.call(o.runs, Say{"ask", "done"}));
  CHECK(o.show("ask").status == quorate::run_status::stopped);
  REQUIRE(o.cluster.call(o.runs, quorate::retry_run{.key = "ask", .accept_changes = true}));
  CHECK(o.result("ask") == "done");
}

TEST_CASE("a workflow that requires the same messages stops at a changed one, until the change is undone") {
  office o{paying(2, true)};
  start_paying_runs(o);
  o.deploy(paying(3, true));
  const auto listed = checked_runs(o);
  CHECK(listed.size() == changed_runs().size());
  CHECK(std::ranges::none_of(listed, &quorate::run_info::continues));
  for (const auto* key : {"send", "unchanged"})
    REQUIRE(o.cluster.call(o.runs, Say{key, "done"}));
  CHECK(o.result("unchanged") == "done");
  CHECK(o.show("send").status == quorate::run_status::stopped);
  CHECK(contains(o.show("send").reason, "sends another message"));
  o.deploy(paying(2, true));
  REQUIRE(o.cluster.call(o.runs, quorate::retry_run{"send"}));
  CHECK(o.result("send") == "done");
}

TEST_CASE("a release may repair the question at which a run has stopped") {
  const auto halving = [](const std::string& account) {
    return [=](const Begin&, quorate::flow& flow) {
      flow.require_same_messages();
      flow.ask<accounts>("bank", Halve{account}).value();
      return flow.receive<Say>().text;
    };
  };
  office o{halving("nobody")};
  o.add("ada", 8);
  o.start("a");
  CHECK(o.show("a").status == quorate::run_status::stopped);
  o.deploy(halving("ada"));
  CHECK(checked_runs(o).empty());
  REQUIRE(o.cluster.call(o.runs, quorate::retry_run{"a"}));
  REQUIRE(o.cluster.call(o.runs, Say{"a", "done"}));
  CHECK(o.result("a") == "done");
  CHECK(o.add("ada", 0) == 4);
}

TEST_CASE("an exception in a noexcept function or a destructor stops only its run") {
#ifdef __SANITIZE_ADDRESS__
  // The way out skips the destructors of the function's variables.
  const __lsan::ScopedDisabler leaks_expected;
#endif
  office o{[](const Begin& begin, quorate::flow& flow) -> std::string {
    flow.receive<Nudge>();
    flow.send<accounts>("bank", Add{"ada", 1});
    if (begin.run == "noexcept")
      sleep_without_exceptions(flow);
    if (begin.run == "destructor")
      static_cast<void>(step_at_scope_end{flow});
    if (begin.run == "rejected")
      value_without_exceptions(flow.ask<accounts>("bank", Add{"bob", -1}));
    return "done";
  }};
  const std::vector<std::string> faulty{"noexcept", "destructor", "rejected"};
  for (const auto* key : {"noexcept", "destructor", "rejected", "sound"}) {
    o.start(key);
    REQUIRE(o.cluster.call(o.runs, Nudge{key}));
  }
  CHECK(o.result("sound") == "done");
  for (const auto& key : faulty) {
    const auto run = o.show(key);
    CHECK(run.status == quorate::run_status::stopped);
    CHECK_MESSAGE(contains(run.reason, "noexcept"), run.reason);
  }
  CHECK(checked_runs(o).size() == faulty.size());
  CHECK(std::uncaught_exceptions() == 0);
  o.deploy([](const Begin& begin, quorate::flow& flow) {
    flow.receive<Nudge>();
    flow.send<accounts>("bank", Add{"ada", 1});
    if (begin.run == "rejected")
      flow.ask<accounts>("bank", Add{"bob", -1}).ignore();
    return "done";
  });
  for (const auto& key : faulty) {
    REQUIRE(o.cluster.call(o.runs, quorate::retry_run{key}));
    CHECK(o.result(key) == "done");
  }
  o.cluster.run_until_idle();
  CHECK(o.add("ada", 0) == 4);
}

TEST_CASE("a test fails even if only its last command has made the replicas differ") {
  for (const auto* protocol : {"mencius", "paxos", "raft"})
    for (std::uint64_t seed = 1; seed <= 5; ++seed) {
      CAPTURE(std::string{protocol});
      CAPTURE(seed);
      const auto test = [&] {
        auto calls = 0;
        quorate::test_cluster cluster{
            {.protocol = protocol, .seed = seed, .shards = 2},
            release([&](const Begin&, quorate::flow&) { return std::to_string(++calls); })};
        REQUIRE(cluster.call(cluster.workflow<script>("script"), Begin{"a"}));
      };
      CHECK_THROWS_WITH_AS(test(), doctest::Contains("(script, bank) is not deterministic"),
                           std::runtime_error);
    }
}

TEST_CASE("the comparison at a test's end runs no timer of the test's own actors") {
  auto ticks = 0;
  {
    office o{[](const Begin&, quorate::flow&) { return "done"; }};
    const auto ticker = o.cluster.system().spawn([&](caf::event_based_actor* self) -> caf::behavior {
      return {[&ticks, self](caf::tick_atom) { self->run_delayed(50ms, [&ticks] { ++ticks; }); }};
    });
    caf::anon_send(ticker, caf::tick_atom_v);
    o.cluster.run_for(10ms);
  }
  CHECK(ticks == 0);
}

}  // namespace workflows_test
