// SPDX-License-Identifier: BSD-3-Clause
// Decides when an idle shard stops its clock.
#pragma once

#include "actors/ids.hpp"

#include <cstdint>

namespace quorate {

/// A replica with work says so in its progress reports, which keeps the other replicas awake. Being awake is not work,
/// so all of them fall asleep at about the same time. Times are on the group's clock, which stands still during sleep.
/// Invariant: it is never asleep after it has been told of work.
class shard_sleep {
public:
  enum class work : std::uint8_t {
    local,   ///< needs only this replica's timers, or is another replica's
    shared,  ///< needs the other replicas too
  };

  explicit shard_sleep(duration after) : after_(after) {}

  /// Records work. Returns whether the group was asleep.
  [[nodiscard]] bool busy(work kind, time_point now) {
    last_work_ = now;
    working_ = working_ || kind == work::shared;
    const auto was_asleep = asleep_;
    asleep_ = false;
    return was_asleep;
  }
  /// Whether there was shared work since the last progress report.
  [[nodiscard]] bool working() const { return working_; }
  void reported() { working_ = false; }

  /// Whether it is time to flush the store, so that the flush is done when the other replicas fall asleep.
  [[nodiscard]] bool about_to_sleep(time_point now) const { return now - last_work_ >= after_ * 3 / 4; }
  /// Falls asleep if there was no work for long enough. Returns whether it did.
  [[nodiscard]] bool try_to_sleep(time_point now) {
    if (asleep_ || now - last_work_ < after_)
      return false;
    asleep_ = true;
    return true;
  }
  [[nodiscard]] bool asleep() const { return asleep_; }

private:
  duration after_;
  time_point last_work_{};
  bool working_ = false;
  bool asleep_ = false;
};

}  // namespace quorate
