// SPDX-License-Identifier: BSD-3-Clause
// Measures how many of a router's calls a node completes in a short time.
// Internal header: it may change in any release.
#pragma once

#include "actors/ids.hpp"

namespace quorate {

/// A router sends a node this many calls more than its instances can have open. Quick handlers then never wait for the
/// network, and slow ones collect no queue that another node could have served.
class node_pace {
public:
  static constexpr duration horizon = std::chrono::milliseconds{20};

  [[nodiscard]] std::uint64_t allowance() const { return allowance_; }

  /// The node gets a call after it had none.
  void resume(time_point now) { last_ = now; }

  void count_result(time_point now, duration round_trip) {
    busy_ += now - last_;
    last_ = now;
    ++results_;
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

}  // namespace quorate
