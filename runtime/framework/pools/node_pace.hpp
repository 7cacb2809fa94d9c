// SPDX-License-Identifier: BSD-3-Clause
// Measures how many calls a node or an instance gets through in a short time.
#pragma once

#include "actors/ids.hpp"

#include <algorithm>

namespace quorate {

/// A router sends a node this many calls more than its instances can have open. Quick handlers then never wait for the
/// network, and slow ones collect no queue that another node could have served. An instance's mailbox is filled by the same rule.
class node_pace {
public:
  static constexpr duration horizon = std::chrono::milliseconds{20};

  [[nodiscard]] std::uint64_t allowance() const { return allowance_; }

  /// The node gets a call after it had none.
  void resume(time_point now) { last_ = now; }

  void count_result(time_point now, duration round_trip, std::int64_t count = 1) {
    busy_ += now - last_;
    last_ = now;
    results_ += count;
    if (busy_ >= horizon) {
      allowance_ = static_cast<std::uint64_t>(results_ * (horizon + round_trip) / busy_);
      results_ = 0;
      busy_ = {};
      is_measured_ = true;
    } else if (!is_measured_) {
      allowance_ = static_cast<std::uint64_t>(results_);
    }
  }

private:
  std::uint64_t allowance_ = 0;
  std::int64_t results_ = 0;  ///< in `busy_`
  duration busy_{};
  time_point last_{};
  bool is_measured_ = false;
};

/// An average in which the recent samples count most.
[[nodiscard]] inline double recent_average(double before, double sample) {
  constexpr double weight_of_sample = 0.2;
  return before + (sample - before) * weight_of_sample;
}

/// The same for durations. `before` is 0 for the first sample, and the result never is.
[[nodiscard]] inline duration recent_average(duration before, duration sample) {
  const auto average = recent_average(static_cast<double>((before > duration{} ? before : sample).count()),
                                      static_cast<double>(sample.count()));
  return std::max(duration{static_cast<std::int64_t>(average)}, duration{1});
}

/// Whether a call has waited so long that it would probably not finish in time. Without this rule, an overloaded pool would start
/// each call just before its deadline, and finish none.
[[nodiscard]] inline bool is_too_late(duration waited, duration left, duration usual_time) {
  return left < 2 * usual_time && left < waited;
}

}  // namespace quorate
