// SPDX-License-Identifier: BSD-3-Clause
// The invariants of pools and singletons under seeded faults, and the mutants that break them.
#include "tests/harness/core/invariant_trap.hpp"
#include "tests/pools/pool_world.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <cstdlib>

namespace pools_test {

using namespace std::chrono_literals;

namespace {

/// Returns the invariant that the run breaks, or nothing.
std::string violation_in(std::uint64_t seed, scenario kind, mutant planted, pool_world::totals& sum,
                         variant with) {
  const testing::invariant_trap trap;
  try {
    const auto totals = pool_world{seed, kind, planted, with}.run();
    sum.calls += totals.calls;
    sum.repeats += totals.repeats;
    sum.instances += totals.instances;
    sum.stale_writes_refused += totals.stale_writes_refused;
    for (const auto& [code, count] : totals.results)
      sum.results[code] += count;
    return {};
  } catch (const std::runtime_error& broken) {
    return broken.what();
  }
}

pool_world::totals explore(scenario kind, std::uint64_t usual_seeds = 400,
                           variant with = variant::singleton) {
  const auto* wanted = std::getenv("QUORATE_SEEDS");
  const auto seeds =
      testing::seeds_for_tier(wanted != nullptr ? std::strtoull(wanted, nullptr, 10) : usual_seeds);
  pool_world::totals sum;
  for (std::uint64_t seed = 1; seed <= seeds; ++seed)
    CHECK_MESSAGE(violation_in(seed, kind, mutant::none, sum, with) == "", "seed ", seed);
  return sum;
}

}  // namespace

TEST_CASE("simulated pools keep their invariants under crashes, freezes and splits") {
  auto sum = explore(scenario::chaos);
  CHECK(sum.results[errc::ok] > sum.calls / 2);
  CHECK(sum.results[errc::unknown_outcome] > 0);
  CHECK(sum.results[errc::overloaded] > 0);
  CHECK(sum.repeats > 0);
  CHECK(sum.stale_writes_refused > 0);
}

TEST_CASE("fences prevent a lost update even if the clocks of frozen processes stop") {
  CHECK(explore(scenario::stopped_clocks).stale_writes_refused > 0);
}

TEST_CASE("no simulated call fails in a rolling restart") {
  auto sum = explore(scenario::rolling_restart);
  // In these, a node's last call takes longer than it waits for a silent client.
  for (const auto seed : {94U, 165U})
    CHECK(violation_in(seed, scenario::rolling_restart, mutant::none, sum, variant::singleton) == "");
  CHECK(sum.results[errc::ok] == sum.calls);
}

TEST_CASE("no simulated call fails in a rolling restart of instances that start slowly") {
  auto sum = explore(scenario::slow_starts, 100);
  CHECK(sum.results[errc::ok] == sum.calls);
}

TEST_CASE("simulated calls keep succeeding beside instances that fail at once, hang, get stuck or block") {
  for (const auto kind : {scenario::failing_node, scenario::hanging_node, scenario::stuck_singleton,
                          scenario::blocking_singleton}) {
    CAPTURE(kind);
    auto sum = explore(kind, 100);
    CHECK(sum.results[errc::ok] < sum.calls);
  }
}

TEST_CASE("a singleton stays through backups and wrong calendar clocks") {
  auto sum = explore(scenario::backups);
  CHECK(sum.results[errc::ok] == sum.calls);
}

TEST_CASE(
    "simulated virtual actors have one valid instance for each key, and spread evenly again after faults") {
  auto sum = explore(scenario::chaos, 150, variant::virtual_actors);
  CHECK(sum.results[errc::ok] > sum.calls / 2);
  CHECK(sum.instances > sum.calls / 20);
  CHECK(sum.stale_writes_refused > 0);
  CHECK(explore(scenario::stopped_clocks, 50, variant::virtual_actors).stale_writes_refused > 0);
  CHECK(explore(scenario::restores, 20, variant::virtual_actors).instances > 0);
}

TEST_CASE("no simulated call of a virtual actor fails in a rolling restart") {
  auto sum = explore(scenario::rolling_restart, 100, variant::virtual_actors);
  CHECK(sum.results[errc::ok] == sum.calls);
}

TEST_CASE("simulated cancellations and broadcasts report what has run") {
  for (const auto kind : {scenario::chaos, scenario::rolling_restart, scenario::blocking_singleton}) {
    CAPTURE(kind);
    CHECK(explore(kind, 100, variant::cancellations).results[errc::cancelled] > 0);
  }
}

TEST_CASE("tokens grow across a restore") {
  CHECK(explore(scenario::restores).instances > 0);
}

TEST_CASE(
    "a singleton returns within half a second of a clean stop, and within its lease and a second otherwise") {
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    CHECK(pool_world{seed, scenario::backups}.pause_after("stop") <= 500ms);
    for (const auto* fault : {"crash", "freeze", "partition"}) {
      const auto pause = pool_world{seed, scenario::backups}.pause_after(fault);
      CHECK((pause >= 4s && pause <= 6s));
    }
  }
}

TEST_CASE("each mutant of the pools breaks its invariant") {
  struct expectation {
    mutant planted;
    scenario kind;
    std::string_view invariant;
    std::uint64_t first_seed = 1;  ///< known to catch it
    variant with = variant::singleton;
  };
  const expectation all[] = {
      {mutant::validity_from_response, scenario::chaos, "one valid instance", 145},
      {mutant::no_margin, scenario::chaos, "one valid instance", 7},
      {mutant::own_duration, scenario::chaos, "one valid instance", 3},
      {mutant::no_version_check, scenario::chaos, "one valid instance", 2},
      {mutant::calendar_expiry, scenario::backups, "one valid instance"},
      {mutant::release_before_exit, scenario::chaos, "one valid instance", 2},
      {mutant::no_check_of_responses, scenario::chaos, "no response from a replaced instance", 500},
      {mutant::no_fence, scenario::chaos, "no lost update", 7},
      {mutant::token_reused, scenario::chaos, "no lost update", 7},
      {mutant::load_by_query, scenario::chaos, "no lost update", 22},
      {mutant::no_token_floor, scenario::restores, "tokens grow"},
      {mutant::no_deduplication, scenario::chaos, "at most once"},
      {mutant::any_boot, scenario::chaos, "at most once", 32},
      {mutant::silence_taken_for_refusal, scenario::chaos, "at most once"},
      {mutant::calls_reordered, scenario::rolling_restart, "order"},
      {mutant::router_does_not_wait, scenario::rolling_restart, "order", 19},
      {mutant::client_does_not_wait, scenario::rolling_restart, "order", 3},
      {mutant::exit_before_routers_know, scenario::rolling_restart, "no failure without a crash"},
      {mutant::failure_taken_for_rejection, scenario::failing_node, "progress"},
      {mutant::stall_not_reported, scenario::hanging_node, "progress", 8},
      {mutant::stuck_node_keeps_lease, scenario::stuck_singleton, "progress"},
      {mutant::probe_ignores_pools, scenario::slow_starts, "no failure without a crash"},
      {mutant::mailbox_not_probed, scenario::blocking_singleton, "progress"},
      {mutant::idle_successor_does_not_wait, scenario::chaos, "one valid instance", 1,
       variant::virtual_actors},
      {mutant::release_before_exit, scenario::chaos, "one valid instance", 1, variant::virtual_actors},
      {mutant::key_in_wrong_partition, scenario::rolling_restart, "one valid instance", 1,
       variant::virtual_actors},
      {mutant::token_reused, scenario::chaos, "tokens grow", 1, variant::virtual_actors},
      {mutant::no_fence, scenario::chaos, "no lost update", 3, variant::virtual_actors},
      {mutant::want_ignored, scenario::rolling_restart, "partitions spread evenly", 1,
       variant::virtual_actors},
      {mutant::cancellation_sent_once, scenario::blocking_singleton, "a cancelled call does not start", 15,
       variant::cancellations},
      {mutant::cancelled_while_running, scenario::chaos, "not_executed is true", 5, variant::cancellations},
      {mutant::broadcast_repeated, scenario::chaos, "at most once", 4, variant::cancellations},
  };
  for (const auto& [planted, kind, invariant, first_seed, with] : all) {
    pool_world::totals ignored;
    auto seed = first_seed;
    while (seed < first_seed + 1'000 && violation_in(seed, kind, planted, ignored, with) != invariant)
      ++seed;
    CHECK_MESSAGE(seed < first_seed + 1'000, "mutant ", static_cast<int>(planted), " survives");
    WARN_MESSAGE(seed == first_seed, "mutant ", static_cast<int>(planted), " is first caught with seed ",
                 seed);
  }
}

}  // namespace pools_test
