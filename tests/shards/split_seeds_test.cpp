// SPDX-License-Identifier: BSD-3-Clause
// Splits among seeded faults, moves, drops and backups.
#include "runtime/replica/cut_views.hpp"
#include "tests/shards/backup_operator.hpp"
#include "tests/shards/bank/bank_shapes.hpp"
#include "tests/shards/split_scenarios.hpp"
#include "tests/tier.hpp"

namespace quorate::testing::live_split {

namespace {

using rare_counts = std::map<std::string, std::uint64_t>;

void check_reached(const rare_counts& reached, const std::vector<std::string>& events) {
  for (const auto& [event, count] : reached)
    if (event.starts_with("split: "))
      std::printf("%10llu  %s\n", static_cast<unsigned long long>(count), event.c_str());
  if (run_options_of_environment().counted || sanitized)
    return;
  for (const auto& event : events)
    CHECK_MESSAGE((reached.contains(event) && reached.at(event) > 0), "no seed reaches this: " << event);
}

/// Odd seeds have lost messages and crashes around the split, and even seeds any faults.
report run_split_bank(std::uint64_t seed, bool workflows, bool auctions = false) {
  auto plan = seed % 2 == 0 ? bank::any_faults(seed / 2, protocol_of(seed).name) : bank::unsteady(seed);
  draw_splits(plan);
  return bank::run_bank(plan, protocol_of(seed),
                        {.simulation = traced(), .workflows = workflows, .auctions = auctions});
}

}  // namespace

TEST_CASE("keyspaces keep their invariants while they split under every fault") {
  if (run_options_of_environment().one_run())
    return;
  check_reached(
      explore_splits(seeds_for_tier(600),
                     [](std::uint64_t seed) { return run(any_split(seed), protocol_of(seed), traced()); }),
      {"split: a keyspace doubles", "split: a clone is durable", "split: a crash interrupts a clone",
       "split: a child is pruned", "split: a parent is removed", "split: a child doubles beside its parent"});
}

TEST_CASE("a backup shows one moment while its keyspace splits") {
  if (run_options_of_environment().one_run())
    return;
  const auto run_seed = [](std::uint64_t seed) {
    auto plan = quiet_split(seed, 1 + seed % 2, 4, 3s);
    plan.clients.think_max = 200ms;
    plan.network.loss = static_cast<double>(seed % 4);
    plan.shards.crashes_in_moves = seed % 3 == 0 ? 10 : 0;
    // A node that has restarted cannot end a cut at a sealed parent, which opens no session. The view then expires.
    plan.converge_within += cuts::views::lifetime;
    auto how = traced();
    std::optional<backup_operator> backups;
    how.drive = [&](cluster& nodes, sim_context& around) {
      backups.emplace(nodes, around, backup_operator::habits{.coordinators = 2});
    };
    return run(plan, protocol_of(seed), how);
  };
  check_reached(explore_splits(seeds_for_tier(80), run_seed), {"backups", "split: a keyspace doubles"});
}

TEST_CASE("the bank keeps its money, timers and order through splits") {
  if (run_options_of_environment().one_run())
    return;
  check_reached(
      explore_splits(seeds_for_tier(160), [](std::uint64_t seed) { return run_split_bank(seed, false); }),
      {"split: a child is pruned", "bank: received", "bank: expired"});
}

TEST_CASE("the bank's questions and workflows keep their invariants through splits") {
  if (run_options_of_environment().one_run())
    return;
  check_reached(
      explore_splits(seeds_for_tier(100), [](std::uint64_t seed) { return run_split_bank(seed, true); }),
      {"split: a child is pruned", "payments: an account gets a reply"});
}

TEST_CASE("the bank's auctions keep their invariants through splits") {
  if (run_options_of_environment().one_run())
    return;
  check_reached(
      explore_splits(seeds_for_tier(60), [](std::uint64_t seed) { return run_split_bank(seed, true, true); }),
      {"split: a child is pruned", "auctions: a bid gets a response"});
}

TEST_CASE("a split of actors without rules is refused by name, and the bank goes on") {
  if (run_options_of_environment().one_run())
    return;
  auto plan = bank::with_bank(quiet_split(1, 2, 4));
  plan.level = 9;
  const auto result =
      bank::run_bank(plan, protocol_of(1), {.simulation = traced(), .has_split_rules = false});
  REQUIRE_MESSAGE(result.ok, result.failure);
  const auto& settings = result.map->find("k")->settings;
  CHECK(settings.shards() == 2);
  CHECK_MESSAGE(settings.split_refusal().find("\"balance\"") != std::string::npos, settings.split_refusal());
}

}  // namespace quorate::testing::live_split
