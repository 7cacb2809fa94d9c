// SPDX-License-Identifier: BSD-3-Clause
// The failure detector for one peer.
#pragma once

#include "actors/ids.hpp"

#include <deque>

namespace quorate {

/// Rates how unusual a peer's silence is, given the intervals between its heartbeats so far.
/// Source: N. Hayashibara et al., "The phi Accrual Failure Detector" (2004), section 4, with the logistic
/// approximation of the normal distribution.
class silence_meter {
public:
  /// Unless it `learns`, it always expects the same interval, and `phi` takes constant time.
  explicit silence_meter(duration expected, bool learns = true) : expected_(expected), learns_(learns) {}
  void heard(time_point now);
  /// 0: as expected; 1: one silence in ten is as long as this one; 8: one in a hundred million.
  [[nodiscard]] double phi(time_point now) const;
  [[nodiscard]] duration silence(time_point now) const { return heard_ ? now - last_ : now - first_; }
  void begin(time_point now) { first_ = now; }
  [[nodiscard]] bool ever_heard() const { return heard_; }

private:
  duration expected_;
  bool learns_;
  std::deque<double> intervals_;  // seconds, the newest last
  time_point first_{};
  time_point last_{};
  bool heard_ = false;
};

}  // namespace quorate
