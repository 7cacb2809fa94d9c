// SPDX-License-Identifier: BSD-3-Clause
// Chooses where revisions continue after a restore, a forced recovery or the re-creation of a keyspace.
#pragma once

#include <algorithm>
#include <cstdint>

namespace quorate {

/// JSON libraries that print 14 digits, such as Lua's, keep the numbers below this exact.
inline constexpr std::uint64_t short_revisions_end = 100'000'000'000'000;

/// Returns a number for state_machine::skip_past. It grows by 100 per millisecond, so it is above all that a lost history
/// has given out at up to 100,000 revisions per second, and below `short_revisions_end` until the year 2056.
/// `now_ms` counts from 1970; 0 means that there is no clock. `reached` is the highest number known to be in use.
[[nodiscard]] constexpr std::uint64_t revision_floor(std::uint64_t now_ms, std::uint64_t reached = 0) {
  constexpr std::uint64_t start_of_2025_ms = 1'735'689'600'000;
  constexpr std::uint64_t lost_revisions_max = 1'000'000'000;
  constexpr std::uint64_t clock_cycle = 1'000'000'000'000;
  if (now_ms == 0)
    return 0;
  // Earlier releases have counted in microseconds.
  if (reached >= short_revisions_end)
    return now_ms * 1'000;
  const auto by_clock = now_ms + 99 * (std::max(now_ms, start_of_2025_ms) - start_of_2025_ms);
  // A state that is ahead of the clock needs the clock all the same, or two restores of it would repeat each other.
  return by_clock > reached ? by_clock : reached + lost_revisions_max + by_clock % clock_cycle;
}

}  // namespace quorate
