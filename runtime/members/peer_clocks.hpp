// SPDX-License-Identifier: BSD-3-Clause
// Compares a node's calendar clock with those that the voters report in their hellos.
#pragma once

#include "actors/ids.hpp"

#include <map>
#include <optional>
#include <span>

namespace quorate {

/// Finds the time on which a majority of the voters agrees. Actors have `majority_clock` instead, which is exact to a round
/// trip, but follows a single slow clock while a member is down. Calendar times count from 1970.
/// Invariant: while a majority of the clocks is right, `agreed` is never further than `tolerance` from them, and `passed`
/// is never ahead of them.
class peer_clocks {
public:
  /// Far above the delay of a hello, so that a slow link is not taken for a wrong clock.
  static constexpr duration tolerance = std::chrono::minutes{1};
  /// A voter that has gone still counts for this long. After that, an operator may have set its clock.
  static constexpr duration report_lifetime = std::chrono::minutes{10};

  struct verdict {
    /// Nothing unless the clocks of a majority have been heard, and agree.
    std::optional<duration> agreed = std::nullopt;
    /// This node's clock minus `agreed`, or without that minus the voter's clock that differs most.
    duration offset{};
    /// The latest time that has certainly come. It is 0 while this node has heard no other voter.
    duration passed{};

    [[nodiscard]] bool is_wrong() const { return std::chrono::abs(offset) > tolerance; }
  };

  explicit peer_clocks(disk_id self) : self_(self) {}

  void set_voters(std::span<const disk_id> voters);
  /// Ignores nodes without a vote. `calendar` is 0 for a release that reports no time. `now` is monotonic.
  void heard(disk_id peer, duration calendar, time_point now);
  [[nodiscard]] verdict judge(duration own_calendar, time_point now) const;

private:
  struct report {
    duration calendar{};
    time_point at{};
  };

  disk_id self_;
  std::map<disk_id, std::optional<report>> voters_;
};

}  // namespace quorate
