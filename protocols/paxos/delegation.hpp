// SPDX-License-Identifier: BSD-3-Clause
// Decides when a proposer hands its commands to another, and keeps them until they are chosen.
#pragma once

#include "protocols/command_queue.hpp"

#include <deque>
#include <set>
#include <vector>

namespace quorate::paxos {

/// Over long links, the slot that a distant proposer prepares is taken before its Prepare arrives, every time.
/// So a proposer that has lost two slots running hands its commands to the winner, which orders them with its
/// own. It proposes for itself again when the winner stops confirming them, or after a time without commands.
/// Invariant: a command that was handed off stays here until it is confirmed or returned to the queue. A
/// returned one may be ordered twice, and sessions remove the repeat.
class delegation {
public:
  static constexpr std::uint32_t level = 5;  ///< the feature level from which all members understand it
  static constexpr duration round_trip_min = std::chrono::milliseconds{5};  ///< below it, retries are cheaper
  static constexpr std::size_t open_max = 256;                              ///< unconfirmed hand-offs
  static constexpr std::size_t open_bytes_max = 16 * 1024 * 1024;

  /// The proposer that gets this one's commands; 0: none.
  [[nodiscard]] node_id delegate() const { return delegate_; }
  [[nodiscard]] bool idle() const { return open_.empty(); }
  [[nodiscard]] bool has_room() const { return open_.size() < open_max && bytes_ < open_bytes_max; }

  /// This proposer has lost a slot to `winner`. Returns whether that begins a delegation.
  bool lost(node_id winner, time_point now);
  /// This proposer is slow. Begins a delegation to `other`, unless it has one.
  void give_way(node_id other, time_point now) {
    if (delegate_ == node_id{} && !is_avoided(other, now))
      begin(other, now);
  }
  /// A batch of this proposer was chosen.
  void won() { losses_ = 0; }
  /// A batch of another proposer was chosen. It replaces a delegate that has had none for `timeout`.
  void decided(node_id winner, duration timeout, time_point now);
  /// Ends the delegation. Open hand-offs stay open.
  void stop();
  /// Ends a delegation that has not been used for some seconds.
  void stop_if_unused(time_point now);

  void handed(std::vector<queued> commands, time_point now);
  /// Removes the commands that `from` has confirmed, and returns them.
  [[nodiscard]] std::vector<queued> confirm(node_id from, const std::set<command_id>& ids, time_point now);
  /// If the oldest hand-off is overdue, ends the delegation and returns all open commands, in order.
  [[nodiscard]] std::vector<queued> take_overdue(duration timeout, time_point now);
  template <class F>
  void each_open(F f) const {
    for (const auto& one : open_)
      f(one.commands);
  }

private:
  struct hand_off {
    time_point at{};
    std::vector<queued> commands;
  };

  void begin(node_id winner, time_point now);
  [[nodiscard]] bool is_avoided(node_id node, time_point now) const;

  node_id delegate_;
  std::uint32_t losses_ = 0;
  time_point began_{};
  time_point used_{};
  time_point delegate_won_{};
  time_point confirmed_{};
  node_id avoided_;  ///< a delegate that never confirmed anything: its link may be broken in one direction
  time_point avoided_until_{};
  std::deque<hand_off> open_;  ///< oldest first
  std::size_t bytes_ = 0;
};

}  // namespace quorate::paxos
