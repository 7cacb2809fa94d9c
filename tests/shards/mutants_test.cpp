// SPDX-License-Identifier: BSD-3-Clause
// Every planted sharding bug is caught by the check that is meant for it.
#include "protocols/registry.hpp"
#include "tests/harness/sim/explore.hpp"
#include "tests/harness/sim/script.hpp"
#include "tests/harness/sim/shrink.hpp"
#include "tests/known_seeds.hpp"
#include "tests/shards/shard_mutants.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <cstdio>
#include <set>

namespace quorate::testing::shard_mutants_test {

namespace {

const protocol& protocol_of(std::uint64_t seed) {
  return all_protocols()[seed % all_protocols().size()];
}

report run_seed(const shard_mutant& m, std::uint64_t seed, bool planted) {
  options how;
  how.trace = run_options_of_environment().steps ? stdout : nullptr;
  if (planted) {
    how.verify_every = 0;  // the check must see it, not the role's own invariants
    m.plant(how);
  }
  return run(m.shape(seed), protocol_of(seed), how);
}

}  // namespace

TEST_CASE("every sharding mutant is caught") {
  const auto wanted = run_options_of_environment();
  if (wanted.one_run())
    return;
  for (const auto& m : shard_mutants()) {
    const std::string name{m.name};
    SUBCASE(name.c_str()) {
      const auto caught =
          any_seed("shards: " + name, wanted.counted ? wanted.seeds : 300, [&](std::uint64_t seed) {
            const auto result = run_seed(m, seed, true);
            if (!result.ok)
              std::printf("%-48s %4llu  %.150s\n", name.c_str(), static_cast<unsigned long long>(seed),
                          result.failure.c_str());
            return check_of(result.failure) == m.expected;
          });
      CHECK_MESSAGE(caught, "not caught by the check " << std::string{m.expected});
      // The failure must come from the mutant.
      if (const auto seed = known_seed("shards: " + name); caught && seed) {
        const auto sound = run_seed(m, *seed, false);
        CHECK_MESSAGE(sound.ok, sound.failure << "\nreplay with QUORATE_SCRIPT:\n"
                                              << to_text({protocol_of(*seed).name, m.shape(*seed)}));
      }
    }
  }
}

// It takes minutes; run it with --no-skip.
TEST_CASE("short schedules catch each mutant that long ones catch" * doctest::skip()) {
  const auto wanted = run_options_of_environment();
  const auto seeds = wanted.counted ? wanted.seeds : 100;
  const auto long_schedule = [](std::uint64_t seed) {
    auto s = scenario::from_seed(seed, protocol_of(seed).name);
    draw_shard_changes(s);
    return s;
  };
  const auto short_schedule = [](std::uint64_t seed) {
    return short_shard_scenario(seed, protocol_of(seed).name);
  };
  for (auto m : shard_mutants()) {
    const auto first_catch = [&m](scenario (*shape)(std::uint64_t),
                                  std::uint64_t last) -> unsigned long long {
      m.shape = shape;
      for (std::uint64_t seed = 1; seed <= last; ++seed)
        if (!run_seed(m, seed, true).ok)
          return seed;
      return 0;
    };
    const auto in_long = first_catch(long_schedule, seeds);
    const auto in_short = first_catch(short_schedule, 2 * seeds);  // for about the same processor time
    const std::string name{m.name};
    std::printf("%-48s first seed: long %4llu, short %4llu\n", name.c_str(), in_long, in_short);
    CHECK_MESSAGE((in_short > 0 || in_long == 0), name);
  }
}

TEST_CASE("the mutants' scenarios pass without a mutant") {
  const auto wanted = run_options_of_environment();
  if (wanted.one_run() || !full_run())
    return;
  std::set<scenario (*)(std::uint64_t)> shapes;
  for (const auto& m : shard_mutants()) {
    if (!shapes.insert(m.shape).second)
      continue;
    exploration what;
    what.first = wanted.first;
    what.seeds = seeds_for_tier((wanted.seeds + 19) / 20, 50);
    what.stop_at_failure = !wanted.all;
    const auto found =
        explore(what, [&](std::uint64_t seed, std::size_t) { return run_seed(m, seed, false); });
    for (const auto& f : found.failures)
      FAIL_CHECK("the scenario of \"" << std::string{m.name} << "\", seed " << f.seed << ": " << f.failure
                                      << "\nreplay with QUORATE_SCRIPT:\n"
                                      << to_text({protocol_of(f.seed).name, m.shape(f.seed)}));
  }
}

}  // namespace quorate::testing::shard_mutants_test
