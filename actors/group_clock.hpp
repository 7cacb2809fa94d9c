// SPDX-License-Identifier: BSD-3-Clause
// The time that the roles of one group see.
#pragma once

#include "actors/ids.hpp"

#include <algorithm>
#include <optional>

namespace quorate {

/// The node's time less the time that the group has slept. A runner gives it to `out.now()` and keeps the group's timers in
/// it, so that a sleeping group's timeouts neither fire nor expire.
/// Invariant: it never goes back as long as the node's time does not.
class group_clock {
public:
  [[nodiscard]] bool asleep() const { return asleep_since_.has_value(); }

  /// Stops or resumes the clock. Repeating a call changes nothing.
  void set_asleep(bool asleep, time_point node_now) {
    if (asleep && !asleep_since_) {
      asleep_since_ = node_now;
    } else if (!asleep && asleep_since_) {
      slept_ += std::max(node_now - *asleep_since_, duration{0});
      asleep_since_.reset();
    }
  }

  /// The group's time.
  [[nodiscard]] time_point now(time_point node_now) const {
    return asleep_since_.value_or(node_now) - slept_;
  }

  /// The node's time at which a timer for the group's time `at` is due, unless the group falls asleep first. Nothing while it
  /// sleeps, even for a timer that is overdue: ask again when it wakes.
  [[nodiscard]] std::optional<time_point> due_at(time_point at) const {
    return asleep_since_ ? std::nullopt : std::optional{at + slept_};
  }

private:
  duration slept_{};
  std::optional<time_point> asleep_since_;
};

}  // namespace quorate
