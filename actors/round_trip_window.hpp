// SPDX-License-Identifier: BSD-3-Clause
// The round trip to one node, as the minimum of recent samples.
#pragma once

#include "actors/ids.hpp"

#include <algorithm>
#include <array>

namespace quorate {

/// The minimum of the samples of the last ten seconds. Queues and pauses only lengthen a sample, so the
/// minimum is the delay of the path. Seconds without a sample do not count: the value outlasts an outage, and
/// the delayed heartbeats that follow one do not replace it.
class round_trip_window {
public:
  void add(duration sample, time_point now) {
    if (used_ == 0 || now - second_began_ >= std::chrono::seconds{1} || now < second_began_) {
      newest_ = used_ == 0 ? 0 : (newest_ + 1) % seconds_.size();
      used_ = std::min(used_ + 1, seconds_.size());
      second_began_ = now;
      seconds_[newest_] = sample;
    }
    seconds_[newest_] = std::min(seconds_[newest_], sample);
    minimum_ = *std::min_element(seconds_.begin(), seconds_.begin() + static_cast<std::ptrdiff_t>(used_));
  }
  /// 0 before the first sample.
  [[nodiscard]] duration minimum() const { return minimum_; }

private:
  std::array<duration, 10> seconds_{};  ///< the minimum of each
  std::size_t used_ = 0;
  std::size_t newest_ = 0;
  time_point second_began_{};
  duration minimum_{};
};

}  // namespace quorate
