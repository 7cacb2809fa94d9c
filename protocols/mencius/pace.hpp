// SPDX-License-Identifier: BSD-3-Clause
// The clock by which the members of a wide-area cluster move through their lanes.
#pragma once

#include "actors/ids.hpp"

#include <algorithm>
#include <cstdint>

namespace quorate::mencius {

/// A position (slot / members) that grows with the local clock. Members raise it to one another's, so it
/// needs no synchronized clocks. It only says where an owner skips to: a wrong value costs latency, never
/// safety. It counts positions because jumps over revoked ranges would overflow nanoseconds.
/// Durability: none.
class pace {
public:
  static constexpr duration step = std::chrono::microseconds{100};

  /// The positions that pass in `time`; 0 if it is negative.
  [[nodiscard]] static std::uint64_t positions(duration time) {
    return static_cast<std::uint64_t>(std::max(time, duration{0}) / step);
  }

  pace() = default;
  pace(std::uint64_t position, time_point now) : position_(position), since_(now) {}

  [[nodiscard]] std::uint64_t at(time_point now) const { return position_ + positions(now - since_); }
  /// Moves forward to `position`. Returns by how many positions; 0 if it was there already.
  std::uint64_t raise(std::uint64_t position, time_point now) {
    const auto before = at(now);
    if (position <= before)
      return 0;
    *this = {position, now};
    return position - before;
  }

private:
  std::uint64_t position_ = 0;
  time_point since_{};
};

}  // namespace quorate::mencius
