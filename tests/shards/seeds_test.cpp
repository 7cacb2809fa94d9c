// SPDX-License-Identifier: BSD-3-Clause
// Keyspaces under seeded faults, moves and drops, with every protocol.
#include "protocols/registry.hpp"
#include "tests/harness/sim/script.hpp"
#include "tests/harness/suites/replay.hpp"
#include "tests/source_dir.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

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

}  // namespace

TEST_CASE("one run with keyspaces, as the environment asks for it") {
  const auto asked = run_options_of_environment();
  for (const auto& p : asked.script.empty() ? asked.protocols() : std::vector{all_protocols().front()})
    if (const auto seen =
            replay_if_asked({}, p, with_protocol_checks, source_dir() + "/tests/scripts", draw_shard_changes))
      CHECK(seen->ok);
}

TEST_CASE("keyspaces keep their invariants under every fault") {
  const auto wanted = run_options_of_environment();
  if (wanted.one_run())
    return;
  std::map<std::string, std::uint64_t> reached;
  for (const auto& p : wanted.protocols()) {
    exploration what;
    what.first = wanted.first;
    what.seeds = wanted.counted ? wanted.seeds : seeds_for_tier(wanted.seeds / 4);
    what.members = wanted.members.value_or(0);
    what.stop_at_failure = !wanted.all;
    what.shape = draw_shard_changes;
    wanted.limit(what, 0.2);
    const auto found =
        explore(what, p, [&](std::size_t members) { return with_protocol_checks(p.name, members); });
    std::printf("%s with keyspaces: %s\n", p.name.c_str(), text(found).c_str());
    for (const auto& f : found.failures)
      FAIL_CHECK(f.failure << "\nreplay: QUORATE_PROTOCOL=" << p.name << " QUORATE_SEED=" << f.seed
                           << " QUORATE_MEMBERS=" << wanted.members.value_or(scenario::members_of(f.seed))
                           << " " << std::string{program_invocation_name});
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
