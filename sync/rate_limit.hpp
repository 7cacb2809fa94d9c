// SPDX-License-Identifier: BSD-3-Clause
// Limits the bytes per second that a replica receives while it catches up.
#pragma once

#include "actors/ids.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>

namespace quorate::sync {

/// Received bytes postpone the next request by the time that they take at the rate. Idle time earns no
/// credit.
class rate_limit {
public:
  /// 0: no limit. Bytes that were charged before keep their cost.
  void set(std::uint64_t bytes_per_second) { bytes_per_second_ = bytes_per_second; }

  void charge(std::size_t bytes, time_point now) {
    if (bytes_per_second_ == 0)
      return;
    const std::chrono::duration<double> cost{static_cast<double>(bytes) /
                                             static_cast<double>(bytes_per_second_)};
    paid_at_ = now + wait(now) + std::chrono::duration_cast<duration>(cost);
  }

  /// How long until more may be requested; zero if that is allowed now.
  [[nodiscard]] duration wait(time_point now) const {
    return std::max(paid_at_.value_or(now) - now, duration{0});
  }

  /// Lowers a window of chunks to a quarter of a second at the rate, but not below one chunk.
  /// \pre window > 0 and chunk_bytes > 0
  [[nodiscard]] std::uint32_t cap(std::uint32_t window, std::size_t chunk_bytes) const {
    if (bytes_per_second_ == 0)
      return window;
    return static_cast<std::uint32_t>(
        std::clamp<std::uint64_t>(bytes_per_second_ / 4 / chunk_bytes, 1, window));
  }

private:
  std::uint64_t bytes_per_second_ = 0;
  std::optional<time_point> paid_at_;  ///< when all charged bytes are within the rate
};

}  // namespace quorate::sync
