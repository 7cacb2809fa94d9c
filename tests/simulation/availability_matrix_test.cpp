// SPDX-License-Identifier: BSD-3-Clause
// Whatever one member suffers, the others hardly notice.
#include "actors/sanitized.hpp"
#include "protocols/registry.hpp"
#include "tests/harness/sim/explore.hpp"
#include "tests/harness/sim/script.hpp"
#include "tests/simulation/matrix.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <cstdio>
#include <cstdlib>
#include <mutex>
#include <thread>

using namespace quorate;
using namespace quorate::testing;

namespace availability_matrix_test {

namespace {

/// In milliseconds. Undisturbed, a command takes mencius 2.6 in the median and 3.0 at the 99th percentile, with five
/// members 2.8 and 3.6; paxos 5.1 and 9.1, with five 7.5 and 29.
struct bounds {
  double gap_of_one_event;  ///< patience, 12 link delays and 2 syncs
  double p50;               ///< twice that of the undisturbed
  double p99;               ///< ten times, where the fault comes again and again
};

/// Several at a time.
std::vector<figures> play(const std::vector<square>& squares, const protocol& ordering, std::uint64_t seeds) {
  std::vector<figures> out(squares.size());
  std::mutex lock;
  std::string failures;
  std::size_t next = 0;
  const auto work = [&] {
    for (;;) {
      std::size_t mine = 0;
      {
        const std::lock_guard hold{lock};
        if (next == squares.size())
          return;
        mine = next++;
      }
      for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
        options how;
        how.checks = checks_of(ordering.name, squares[mine].members);
        how.steps_max = 20'000'000;
        const auto r = run(scenario_of(squares[mine], seed), ordering, how);
        out[mine].add(measure(squares[mine], r));
        if (!r.ok) {
          const std::lock_guard hold{lock};
          failures += squares[mine].text() + ", seed " + std::to_string(seed) + ": " + r.failure + "\n";
        }
      }
    }
  };
  // Speed-independent: each thread runs simulations of its own.
  std::vector<std::jthread> threads;
  for (unsigned i = 0; i < std::max(1U, std::thread::hardware_concurrency()); ++i)
    threads.emplace_back(work);
  threads.clear();
  CHECK_MESSAGE(failures.empty(), failures);
  return out;
}

/// A chosen part, or, where QUORATE_MATRIX says so, all squares with this in their names. One that is asked for alone
/// is also printed as a script. The default run plays only `default_fault`, with three members.
void judge(const protocol& ordering, std::string_view default_fault, const bounds& of_three,
           const bounds& of_five) {
  auto squares = short_matrix();
  if (!full_run())
    std::erase_if(squares, [&](const square& s) { return s.members > 3 || s.fault != default_fault; });
  if (const auto* only = std::getenv("QUORATE_MATRIX")) {
    squares = matrix();
    std::erase_if(squares, [&](const square& s) { return s.text().find(only) == std::string::npos; });
    if (squares.size() == 1)
      std::printf("%s\n", to_text({ordering.name, scenario_of(squares.front(), 1)}).c_str());
  }
  const auto* given = std::getenv("QUORATE_MATRIX_SEEDS");
  const auto all = play(squares, ordering, given == nullptr ? 1 : std::strtoull(given, nullptr, 10));
  std::printf("%s: what the clients of the healthy see: longest gap, p50, p99 in ms\n",
              ordering.name.c_str());
  for (std::size_t i = 0; i < squares.size(); ++i) {
    const auto& s = squares[i];
    const auto& f = all[i];
    const auto& b = s.members == 3 ? of_three : of_five;
    const auto one_event = s.rhythm == "once" || (s.rhythm == "steadily" && s.fault != "flapping");
    const auto good =
        (one_event ? f.gap <= b.gap_of_one_event : f.p99 <= b.p99) && f.p50 <= b.p50 && f.refused == 0;
    std::printf("  %-52s %7.1f %6.1f %7.1f%s%s\n", s.text().c_str(), f.gap, f.p50, f.p99,
                f.refused > 0 ? (" refused " + std::to_string(f.refused)).c_str() : "", good ? "" : " <--");
    CHECK_MESSAGE(good, s.text());
  }
}

}  // namespace

TEST_CASE("the availability matrix of mencius" * doctest::skip(sanitized)) {
  judge(*find_protocol("mencius"), "slow disk", {.gap_of_one_event = 33, .p50 = 5.2, .p99 = 30},
        {.gap_of_one_event = 33, .p50 = 5.6, .p99 = 36});
}

TEST_CASE("the availability matrix of paxos" * doctest::skip(sanitized)) {
  // A slot is taken over after 20 to 50 ms and a tick of 10; five members duel, also undisturbed.
  judge(*find_protocol("paxos"), "mute", {.gap_of_one_event = 73, .p50 = 10.2, .p99 = 91},
        {.gap_of_one_event = 110, .p50 = 15, .p99 = 91});
}

}  // namespace availability_matrix_test
