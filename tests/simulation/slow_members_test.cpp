// SPDX-License-Identifier: BSD-3-Clause
// A member stays slow, its disk hangs, or all members are overloaded. See tests/harness/sim/service_checks.hpp.
#include "protocols/registry.hpp"
#include "tests/harness/core/slow_scenario.hpp"
#include "tests/harness/sim/mutants.hpp"
#include "tests/harness/sim/script.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::slow_members_test {

namespace {

using namespace std::chrono_literals;

void check_run(const scenario& plan, const protocol& ordering) {
  options how;
  how.checks = checks_of(ordering.name, plan.members);
  if (const auto result = run(plan, ordering, how); !result.ok)
    FAIL_CHECK(ordering.name << ", seed " << plan.seed << ", keyspaces " << plan.keyspaces.size() << ": "
                             << result.failure << "\nreplay with QUORATE_SCRIPT:\n"
                             << to_text({ordering.name, plan}));
}

/// The first member leads, so the default run strikes only that one.
void check_fault(fault_kind kind) {
  const auto wanted = run_options_of_environment();
  if (wanted.one_run())
    return;
  for (const auto& ordering : wanted.protocols())
    for (std::uint32_t member = 1; member <= (full_run() ? 3U : 1U); ++member)
      for (const auto in_keyspace : {false, true})
        check_run(slow_scenario(member, kind, node_id{member}, in_keyspace), ordering);
}

std::string failure_with(fault_kind kind, role_kind role, const defect& wrong) {
  options how;
  how.mutants.replace_role = [&](std::unique_ptr<any_role> whole, const role_identity&) {
    if (whole->kind() == role)
      whole = std::make_unique<faulty_role>(std::move(whole), wrong);
    return whole;
  };
  return run(slow_scenario(1, kind, node_id{1}, false), *find_protocol("mencius"), how).failure;
}

/// A replica that alters its lag before it reports it.
defect reports_lag(const std::function<void(lag_status&)>& alter) {
  return {[alter](std::vector<effect>& list) {
    change<replica_stats>(list, [&](replica_stats& stats) { alter(stats.lag); });
    change<replica_load>(list, [&](replica_load& load) { alter(load.lag); });
  }};
}

}  // namespace

TEST_CASE("a member with a slow executor serves or is not ready") {
  check_fault(fault_kind::slow_executor);
}

TEST_CASE("a member with slow syncs serves or is not ready") {
  check_fault(fault_kind::slow_disk);
}

TEST_CASE("a member with a hung disk serves or is not ready") {
  check_fault(fault_kind::hung_disk);
}

TEST_CASE("queues stay bounded at three times the capacity") {
  check_fault(fault_kind::overload);
}

TEST_CASE("ready nodes serve when slowness meets crashes, cuts and new epochs") {
  const auto wanted = run_options_of_environment();
  if (wanted.one_run())
    return;
  const auto seeds = wanted.counted ? wanted.seeds : seeds_for_tier(80);
  for (const auto& ordering : wanted.protocols())
    for (auto seed = wanted.first; seed < wanted.first + seeds; ++seed)
      check_run(draw_slow_scenario(seed, seed % 3 == 0), ordering);
}

TEST_CASE("the checks of service catch their mutants") {
  std::string failure;
  std::string expected;
  SUBCASE("a replica hides its lag") {
    failure = failure_with(fault_kind::slow_executor, role_kind::replica,
                           reports_lag([](lag_status& lag) { lag = {}; }));
    expected = "readiness: n1 is ready";
  }
  SUBCASE("a replica hides its queue") {
    failure = failure_with(fault_kind::overload, role_kind::replica,
                           reports_lag([](lag_status& lag) { lag.queue_delay = {}; }));
    expected = "queues: operation";
  }
  SUBCASE("a replica takes the shared delay for its own") {
    failure = failure_with(fault_kind::overload, role_kind::replica, reports_lag([](lag_status& lag) {
                             if (lag.lag > 1s)
                               lag.pace = member_pace::lagging;
                           }));
    expected = "queues: a shared overload";
  }
  SUBCASE("a replica never reports that its queue has drained") {
    failure = failure_with(fault_kind::overload, role_kind::replica,
                           reports_lag([longest = duration{}](lag_status& lag) mutable {
                             lag.queue_delay = longest = std::max(longest, lag.queue_delay);
                           }));
    expected = "queues: only";
  }
  SUBCASE("a node with a hung disk takes all messages") {
    options how;
    how.mutants.unbounded_backlog = true;
    failure = run(slow_scenario(1, fault_kind::hung_disk, node_id{1}, false), *find_protocol("mencius"), how)
                  .failure;
    expected = "queues: n1 holds";
  }
  CHECK_MESSAGE(failure.starts_with(expected), failure);
}

}  // namespace quorate::testing::slow_members_test
