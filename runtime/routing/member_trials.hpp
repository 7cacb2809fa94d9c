// SPDX-License-Identifier: BSD-3-Clause
// Compares the response times of a shard's members.
#pragma once

#include "runtime/routing/routing_context.hpp"

#include <map>

namespace quorate {

/// Calls go to the *home* member, which all routers share, unless another has proved much quicker. A *trial* gives one
/// turn's calls to a member that does not get them otherwise. Calls return home once it is about as quick again.
/// Invariant: a member that has proved no quicker gets one turn in `turns_between_trials`, too few to affect a p99.
class member_trials {
public:
  static constexpr std::uint64_t turns_between_trials = 400;

  [[nodiscard]] node_id current(node_id home) const { return away_ != node_id{} ? away_ : home; }
  /// Begins a turn, and returns whether a trial may be due.
  [[nodiscard]] bool next_turn(node_id home, time_point now);
  /// Returns whether `node` gets this turn. It cannot respond sooner than `network`.
  [[nodiscard]] bool begin_trial(node_id node, duration network, time_point now);
  /// A call that was first sent to `node` has ended.
  void record(node_id node, time_point sent, time_point now);
  void move_to(node_id node);

private:
  struct candidate {
    duration took{};  ///< in its last trial
    time_point tried = distant_past;
    std::uint64_t turn = 0;  ///< of that trial
    int wins = 0;            ///< in a row
  };

  [[nodiscard]] bool wins(node_id node, duration took) const;

  node_id home_{};
  node_id away_{};
  std::map<node_id, candidate> candidates_;
  duration usual_{};  ///< the current member's response time, averaged over time
  time_point answered_ = distant_past;
  int slow_calls_ = 0;  ///< that did not overlap, so that one stall counts once
  time_point slow_at_ = distant_past;
  time_point tried_ = distant_past;
  std::uint64_t turns_ = 0;
};

}  // namespace quorate
