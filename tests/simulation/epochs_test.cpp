// SPDX-License-Identifier: BSD-3-Clause
// Members and protocol change under every fault: who joins, leaves, is replaced, and comes back.
#include "protocols/registry.hpp"
#include "tests/harness/sim/explore.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <cstdio>

using namespace quorate;
using namespace quorate::testing;

namespace epochs_test {

namespace {

exploration with_changes(std::uint64_t seeds) {
  exploration what;
  what.seeds = seeds;
  what.members = 0;
  what.shape = [](scenario& s) { draw_changes(s, all_protocols().size()); };
  what.replay = "./tests/run.sh --changes";
  return what;
}

options with_checks_of(const protocol& p, std::size_t members) {
  options how;
  how.checks = checks_of(p.name, members);
  return how;
}

}  // namespace

TEST_CASE("members and protocol change under every fault, and every protocol keeps its promises") {
  const auto wanted = run_options_of_environment();
  for (const auto& p : wanted.protocols()) {
    auto what = with_changes(seeds_for_tier(wanted.seeds, 100));
    what.first = wanted.first;
    what.stop_at_failure = !wanted.all;
    wanted.limit(what, 0.04);
    const auto found =
        explore(what, p, [&p](std::size_t members) -> options { return with_checks_of(p, members); });
    std::printf("%s, with changes: %s\n", p.name.c_str(), text(found).c_str());
    for (const auto& f : found.failures) {
      std::printf("seed %llu: %s\nreplay: %s\n", static_cast<unsigned long long>(f.seed), f.failure.c_str(),
                  f.replay.c_str());
      FAIL_CHECK(f.failure);
    }
  }
}

}  // namespace epochs_test
