// SPDX-License-Identifier: BSD-3-Clause
// The round trips from one member to the others.
#pragma once

#include "actors/link_account.hpp"
#include "protocols/mencius/lanes.hpp"
#include "protocols/quorum.hpp"

namespace quorate::mencius {

/// A copy of the link account's round trips by lane, for code that runs at every message. They are 0 for the
/// member itself and for one that was never connected.
class round_trips {
public:
  explicit round_trips(std::size_t members) : by_lane_(members) {}
  round_trips(const lanes& all, const link_account& account) {
    for (const auto member : all.members()) {
      by_lane_.push_back(account.round_trip(member));
      longest_ = std::max(longest_, by_lane_.back());
    }
  }

  [[nodiscard]] duration to(lane l) const { return by_lane_[l]; }
  [[nodiscard]] duration longest() const { return longest_; }
  /// Whether some round trips to other members are known and some are not.
  [[nodiscard]] bool incomplete() const {
    return longest_ > duration{0} && std::ranges::count(by_lane_, duration{0}) > 1;
  }
  /// The round trip to the nearest majority among the lanes for which `counts` is true; the longest one if
  /// those are no majority.
  template <class Predicate>
  [[nodiscard]] duration to_majority(Predicate counts) const {
    const auto needed = majority{by_lane_.size()}.size();
    auto shortest = longest_;
    for (const auto candidate : by_lane_) {
      std::size_t within = 0;
      for (lane l = 0; l < by_lane_.size(); ++l)
        within += by_lane_[l] <= candidate && counts(l) ? 1 : 0;
      if (within >= needed)
        shortest = std::min(shortest, candidate);
    }
    return shortest;
  }
  /// `local`, and at least the time after which a request to any member may be repeated.
  [[nodiscard]] duration repeat_after(duration local) const { return std::max(local, longest_ * 3 / 2); }

private:
  std::vector<duration> by_lane_;
  duration longest_{};
};

}  // namespace quorate::mencius
