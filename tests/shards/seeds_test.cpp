// SPDX-License-Identifier: BSD-3-Clause
// Keyspaces under seeded faults, moves and drops, with every protocol.
#include "protocols/registry.hpp"
#include "tests/harness/sim/script.hpp"
#include "tests/harness/suites/replay.hpp"
#include "tests/source_dir.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>

namespace quorate::testing::seeds_test {

namespace {

options with_protocol_checks(std::string_view protocol, std::size_t members) {
  options how;
  how.checks = checks_of(protocol, members);
  return how;
}

scenario sharded(std::uint64_t seed, const protocol& ordering) {
  auto plan = scenario::from_seed(seed, ordering.name);
  draw_shard_changes(plan);
  return plan;
}

/// Turns a seed's scenario into one with keyspaces. Of any 100 consecutive seeds, `short_percent` get a short
/// one.
std::function<void(scenario&)> mixed_schedules(std::uint64_t short_percent, const protocol& ordering) {
  return [short_percent, name = ordering.name](scenario& s) {
    constexpr std::uint64_t stride = 37;  // coprime to 100, so that a small range has both kinds
    if (s.seed * stride % 100 < short_percent)
      s = short_shard_scenario(s.seed, name);
    else
      draw_shard_changes(s);
    s.memory.set("proposer.gathered_commands", s.seed % 2 * 64);
  };
}

void check_seed(std::string_view protocol, std::uint64_t seed, std::uint64_t short_percent) {
  const auto& ordering = *find_protocol(protocol);
  auto plan = scenario::from_seed(seed, ordering.name);
  mixed_schedules(short_percent, ordering)(plan);
  const auto result = run(plan, ordering, with_protocol_checks(ordering.name, plan.members));
  CHECK_MESSAGE(result.ok, ordering.name << ", seed " << plan.seed << ": " << result.failure);
}

std::string replay_command(const run_options& wanted, const protocol& ordering, std::uint64_t seed) {
  return "QUORATE_PROTOCOL=" + ordering.name + " QUORATE_SEED=" + std::to_string(seed) +
         (wanted.members ? " QUORATE_MEMBERS=" + std::to_string(*wanted.members) : "") +
         " QUORATE_SHORT=" + std::to_string(wanted.short_percent) + " " + program_invocation_name +
         " --test-case='one run*'";
}

/// Runs `seeds` seeds from `first` on, and reports them.
findings explore_range(const run_options& wanted, const protocol& ordering, std::uint64_t first,
                       std::uint64_t seeds) {
  exploration what;
  what.first = first;
  what.seeds = seeds;
  what.members = wanted.members.value_or(0);
  what.workers = wanted.workers;
  what.stop_at_failure = !wanted.all;
  what.shape = mixed_schedules(wanted.short_percent, ordering);
  wanted.limit(what, 0.2);
  auto found = explore(what, ordering,
                       [&](std::size_t members) { return with_protocol_checks(ordering.name, members); });
  std::printf("%s with keyspaces, from seed %llu: %s\n", ordering.name.c_str(),
              static_cast<unsigned long long>(first), text(found).c_str());
  for (const auto& f : found.failures)
    FAIL_CHECK(f.failure << "\nreplay: " << replay_command(wanted, ordering, f.seed));
  std::fflush(stdout);
  return found;
}

}  // namespace

TEST_CASE("one run with keyspaces, as the environment asks for it") {
  const auto asked = run_options_of_environment();
  for (const auto& p : asked.script.empty() ? asked.protocols() : std::vector{all_protocols().front()})
    if (const auto seen = replay_if_asked({}, p, with_protocol_checks, source_dir() + "/tests/scripts",
                                          mixed_schedules(asked.short_percent, p)))
      CHECK(seen->ok);
}

TEST_CASE("a drain that races with more replicas ends, and a lost session opening holds up no later write") {
  if (run_options_of_environment().one_run())
    return;
  for (const auto& [name, seed] : {std::pair{"mencius", 960U},
                                   {"mencius", 3374U},
                                   {"paxos", 2640U},
                                   {"paxos", 3068U},
                                   {"mencius", 3851U},
                                   {"paxos", 872U}})
    check_seed(name, seed, 50);
}

TEST_CASE("a replica that catches up may retire an epoch whose start is still queued at its node") {
  if (run_options_of_environment().one_run())
    return;
  check_seed("mencius", 57, 0);
}

TEST_CASE("keyspaces keep their invariants under every fault") {
  const auto wanted = run_options_of_environment();
  if (wanted.one_run())
    return;
  std::map<std::string, std::uint64_t> reached;
  // A long run reports in parts, so that one that is ended early keeps its results.
  constexpr std::uint64_t part = 500;
  const auto seeds = wanted.counted ? wanted.seeds : seeds_for_tier(wanted.seeds / 4);
  for (std::uint64_t done = 0; done < seeds; done += part)
    for (const auto& p : wanted.protocols()) {
      const auto found = explore_range(wanted, p, wanted.first + done, std::min(part, seeds - done));
      if (!found.failures.empty() && !wanted.all)
        return;
      for (const auto& [path, times] : found.rare)
        reached[path] += times;
    }
  for (const auto& [path, times] : reached)
    if (path.starts_with("shards: "))
      std::printf("%10llu  %s\n", static_cast<unsigned long long>(times), path.c_str());
  if (wanted.counted || wanted.members || !wanted.protocol.empty() || sanitized)
    return;
  for (const std::string event :
       {"a plan is finished", "a plan is overtaken", "a replica is erased", "a crash interrupts an erasure",
        "a replica returns to a node", "a replica wakes", "a shard is dropped", "a node is killed",
        "a node is removed"})
    CHECK_MESSAGE(reached["shards: " + event] > 0, "no seed reaches this: " << event);
}

TEST_CASE("short schedules keep the invariants, and most of them move a shard") {
  auto wanted = run_options_of_environment();
  if (wanted.one_run() || wanted.counted)
    return;
  wanted.short_percent = 100;
  wanted.counted = true;  // all of them run, also on a busy machine
  std::uint64_t runs = 0;
  std::uint64_t with_moves = 0;
  for (const auto& p : wanted.protocols()) {
    auto found = explore_range(wanted, p, wanted.first, seeds_for_tier(120));
    runs += found.seeds;
    with_moves += found.rare["shards: a run finishes at least one plan"];
  }
  CHECK(2 * with_moves > runs);
}

TEST_CASE("a seed with keyspaces gives the same run again, also from its script") {
  if (run_options_of_environment().one_run())
    return;
  for (const auto& p : all_protocols()) {
    const auto plan = sharded(2, p);
    const auto parsed = parse_script(to_text({p.name, plan}));
    REQUIRE(std::holds_alternative<script>(parsed));
    const auto first = run(plan, p);
    CHECK(first.hash == run(std::get<script>(parsed).plan, p).hash);
    CHECK(first.hash != run(sharded(3, p), p).hash);
  }
}

}  // namespace quorate::testing::seeds_test
