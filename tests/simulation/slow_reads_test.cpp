// SPDX-License-Identifier: BSD-3-Clause
// Members catch up from peers whose disks stay slower than the timeouts of sync.
#include "protocols/registry.hpp"
#include "sync/messages.hpp"
#include "tests/harness/sim/mutants.hpp"
#include "tests/harness/sim/script.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <cstdio>

namespace quorate::testing::slow_reads_test {

namespace {

using part = with_payload<sync::wire::SnapshotPart>;

/// Takes a silent peer for a dead one, and does not learn from responses that come after it has given up.
defect gives_up_on_slow_peers() {
  const auto current = std::make_shared<std::uint64_t>();
  return {[current](std::vector<effect>& list) {
            change<sync::wire::Pull>(list, [&](const sync::wire::Pull& m) {
              if (!m.beside())
                *current = m.token();
            });
          },
          [current](node_id&, box& message) {
            change<catch_up>(message, [](catch_up& m) { m.alive.emplace(); });
            const auto* late = message.get<part>();
            return late == nullptr || late->head.token() == 0 || late->head.token() >= *current;
          }};
}

/// Each answer is read in one step.
void slow_reads_in_silence(scenario& s) {
  draw_slow_reads(s);
  s.memory.set("sync.read_bytes_min", 1u << 20);
}

void explore_shape(void (*shape)(scenario&), std::uint64_t seeds) {
  const auto wanted = run_options_of_environment();
  if (wanted.one_run())
    return;
  for (const auto& p : wanted.protocols()) {
    exploration what;
    what.first = wanted.first;
    what.seeds = wanted.counted ? wanted.seeds : seeds_for_tier(seeds);
    what.members = wanted.members.value_or(0);
    what.stop_at_failure = !wanted.all;
    what.shape = shape;
    const auto found = explore(what, p, [&p](std::size_t members) {
      options how;
      how.checks = checks_of(p.name, members);
      return how;
    });
    std::printf("%s with slow reads: %s\n", p.name.c_str(), text(found).c_str());
    CHECK(found.count.snapshots > 0);
    for (const auto& f : found.failures) {
      auto plan = scenario::from_seed(f.seed, wanted.members.value_or(scenario::members_of(f.seed)), p.name);
      shape(plan);
      FAIL_CHECK(p.name << ", seed " << f.seed << ": " << f.failure << "\nreplay with QUORATE_SCRIPT:\n"
                        << to_text({p.name, plan}));
    }
  }
}

}  // namespace

TEST_CASE("with slow reads every member catches up") {
  explore_shape(draw_slow_reads, 300);
}

TEST_CASE("with slow reads every member catches up from peers that report no progress") {
  explore_shape(slow_reads_in_silence, 200);
}

TEST_CASE("slow reads expose a receiver that gives up on peers that are still reading" *
          doctest::skip(sanitized)) {
  constexpr mutant impatient{.name = "gives up on slow peers",
                             .expected = "termination",
                             .role = role_kind::sync,
                             .defects = gives_up_on_slow_peers,
                             .shape = slow_reads_in_silence};
  const auto found = hunt({&impatient, 1}, *find_protocol("paxos"), 100).front();
  std::printf("%s\n", text(found).c_str());
  CHECK_MESSAGE(found.as_expected(), text(found));
}

}  // namespace quorate::testing::slow_reads_test
