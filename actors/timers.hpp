// SPDX-License-Identifier: BSD-3-Clause
// A role's timers on top of one wake-up call.
#pragma once

#include "actors/ids.hpp"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

namespace quorate {

/// Which of a role's timers are due. Roles set, move and cancel timers far more often than one fires; this
/// keeps that away from the runtime's own timers, of which one per role suffices.
class timers {
public:
  void set(timer_tag tag, time_point at) {
    cancel(tag);
    const entry added{at, tag};
    due_.insert(std::ranges::lower_bound(due_, added), added);
  }
  void cancel(timer_tag tag) {
    std::erase_if(due_, [tag](const entry& one) { return one.second == tag; });
  }

  /// When the next one is due.
  [[nodiscard]] std::optional<time_point> next() const {
    return due_.empty() ? std::nullopt : std::optional{due_.front().first};
  }

  /// Removes and returns a timer that is due at `now`, the earliest first.
  [[nodiscard]] std::optional<timer_tag> pop(time_point now) {
    if (due_.empty() || due_.front().first > now)
      return std::nullopt;
    const auto tag = due_.front().second;
    due_.erase(due_.begin());
    return tag;
  }

private:
  using entry = std::pair<time_point, timer_tag>;
  std::vector<entry> due_;  ///< sorted
};

}  // namespace quorate
