// SPDX-License-Identifier: BSD-3-Clause
// Time, timers, messages and events of replicated actors under seeded faults, and their mutants.
#include "protocols/registry.hpp"
#include "tests/harness/sim/explore.hpp"
#include "tests/harness/sim/shrink.hpp"
#include "tests/known_seeds.hpp"
#include "tests/shards/bank/bank_mutants.hpp"
#include "tests/shards/bank/bank_shapes.hpp"
#include "tests/shards/bank/payments_mutants.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <cstdio>

namespace quorate::testing::bank {

namespace {

const protocol& protocol_of(std::uint64_t seed) {
  return all_protocols()[seed % all_protocols().size()];
}

/// Runs the seeds that the environment asks for, or else `usual` of them. Returns how often each rare path was taken.
std::map<std::string, std::uint64_t> explore_bank(std::uint64_t usual,
                                                  const std::function<scenario(std::uint64_t)>& shape,
                                                  bank_options how = {}) {
  const auto wanted = run_options_of_environment();
  exploration what;
  what.first = wanted.first;
  what.seeds = wanted.counted ? wanted.seeds : seeds_for_tier(20 * usual);
  what.workers = wanted.workers;
  what.stop_at_failure = !wanted.all;
  how.simulation.trace = wanted.steps ? stdout : nullptr;
  auto found = explore(
      what, [&](std::uint64_t seed, std::size_t) { return run_bank(shape(seed), protocol_of(seed), how); });
  for (const auto& one : found.failures)
    FAIL_CHECK(one.failure << "\nreplay this test with QUORATE_SEEDS=1 QUORATE_FIRST=" << one.seed);
  return std::move(found.rare);
}

bool is_replay() {
  return run_options_of_environment().one_run();
}

}  // namespace

TEST_CASE("the bank's actors keep their invariants under every fault") {
  if (is_replay())
    return;
  auto reached =
      explore_bank(30, [](std::uint64_t seed) { return any_faults(seed, protocol_of(seed).name); });
  if (run_options_of_environment().counted)
    return;
  for (const std::string event :
       {"bank: received", "bank: refunded", "bank: released", "bank: expired", "bank: a timer fails",
        "bank: a timer with a bug runs", "shards: a plan is finished", "shards: a replica wakes"})
    CHECK_MESSAGE(reached[event] > 0, "no seed reaches this: " << event);
}

TEST_CASE("the bank's messages arrive at most once when a shard is restored") {
  if (!is_replay())
    CHECK(explore_bank(3, restored_shard)["shards: a shard is restored"] > 0);
}

TEST_CASE("one slow clock does not make the bank's timers early") {
  if (!is_replay())
    CHECK(explore_bank(6, one_clock_behind)["bank: held"] > 0);
}

TEST_CASE("the bank's shards sleep while their time stands still") {
  if (!is_replay())
    CHECK(explore_bank(3, all_clocks_ahead)["bank: held"] > 0);
}

TEST_CASE("a frozen node does not make the bank's timers early") {
  if (!is_replay())
    CHECK(explore_bank(3, frozen)["bank: expired"] > 0);
}

TEST_CASE("no message of the bank runs under an older version than its sender's") {
  if (!is_replay())
    CHECK(explore_bank(3, rolling_restart, {.upgrades = true})["bank: version 2"] > 0);
}

TEST_CASE("the bank's questions and workflows keep their invariants under every fault") {
  if (is_replay())
    return;
  const bank_options how{.workflows = true};
  auto reached = explore_bank(
      10, [](std::uint64_t seed) { return any_faults(seed, protocol_of(seed).name); }, how);
  for (const auto& [event, count] : explore_bank(12, unsteady, how))
    reached[event] += count;
  if (run_options_of_environment().counted)
    return;
  for (const std::string event :
       {"COMPLETED", "FAILED", "CANCELLED", "TERMINATED", "an account gets a reply", "a question fails",
        "a question times out", "a stopped run continues", "a signal is received", "a task is repeated",
        "a task succeeds", "a call returns", "a task is abandoned", "a run is erased",
        "a call cancels its run", "a run compensates", "a run restarts"})
    CHECK_MESSAGE(reached["payments: " + event] > 0, "no seed reaches this: " << event);
}

TEST_CASE("the bank's auctions keep their invariants under every fault") {
  if (is_replay())
    return;
  const bank_options how{.workflows = true, .auctions = true};
  auto reached = explore_bank(
      6, [](std::uint64_t seed) { return any_faults(seed, protocol_of(seed).name); }, how);
  for (const auto shape : {unsteady, restored_shard})
    for (const auto& [event, count] : explore_bank(3, shape, how))
      reached[event] += count;
  if (run_options_of_environment().counted)
    return;
  for (const std::string event :
       {"a bid gets a response", "a bid is rejected", "a step succeeds", "a step is cancelled",
        "a step times out", "a worker learns of a cancellation", "a later attempt gets the progress"})
    CHECK_MESSAGE(reached["auctions: " + event] > 0, "no seed reaches this: " << event);
}

TEST_CASE("the bank's careless runs drop nothing under any fault") {
  if (is_replay())
    return;
  const bank_options how{.workflows = true, .errands = true};
  const auto any_at_newest_level = [](std::uint64_t seed) {
    auto plan = any_faults(seed, protocol_of(seed).name);
    plan.level = scenario{}.level;
    return plan;
  };
  auto reached = explore_bank(4, any_at_newest_level, how);
  for (const auto& [event, count] : explore_bank(4, unsteady, how))
    reached[event] += count;
  if (run_options_of_environment().counted)
    return;
  for (const std::string check :
       {"failed steps", "open work", "unread signals", "cancelled calls", "late effects"})
    CHECK_MESSAGE(reached["errands: " + check] > 0, "no seed reaches this: " << check);
}

TEST_CASE("the bank's runs follow their histories when a shard is restored") {
  if (!is_replay())
    CHECK(explore_bank(3, restored_shard, {.workflows = true})["shards: a shard is restored"] > 0);
}

TEST_CASE("the bank's runs keep their versions through a rolling upgrade") {
  if (!is_replay())
    CHECK(explore_bank(2, rolling_restart, {.upgrades = true, .workflows = true})["payments: version 2"] > 0);
}

TEST_CASE("every mutant of the bank is caught") {
  if (is_replay())
    return;
  std::vector mutants(bank_mutants().begin(), bank_mutants().end());
  std::ranges::copy(payments::payment_mutants(), std::back_inserter(mutants));
  std::ranges::copy(payments::auction_mutants(), std::back_inserter(mutants));
  for (const auto& mutant : mutants) {
    const auto name = "bank: " + std::string{mutant.name};
    SUBCASE(name.c_str()) {
      bank_options how;
      mutant.plant(how);
      std::uint64_t last = 0;
      const auto caught = any_seed(name, 100, [&](std::uint64_t seed) {
        const auto result = run_bank(mutant.shape(seed), protocol_of(seed), how);
        if (!result.ok)
          std::printf("%-50s %4llu  %.150s\n", name.c_str(), static_cast<unsigned long long>(seed),
                      result.failure.c_str());
        last = seed;
        return check_of(result.failure) == mutant.expected;
      });
      CHECK_MESSAGE(caught, "not caught by the check " << std::string{mutant.expected});
      // The failure must come from the mutant.
      how = {.late_holds = how.late_holds,
             .upgrades = how.upgrades,
             .workflows = how.workflows,
             .auctions = how.auctions,
             .errands = how.errands};
      const auto sound = run_bank(mutant.shape(last), protocol_of(last), how);
      CHECK_MESSAGE(sound.ok, sound.failure);
    }
  }
}

}  // namespace quorate::testing::bank
