// SPDX-License-Identifier: BSD-3-Clause
// Measures how far each node of a group is behind, in time.
#pragma once

#include "runtime/messages/lag_status.hpp"
#include "runtime/replica/peer_progress.hpp"

#include <deque>

namespace quorate {

/// Notes at each tick how far the log is known to reach. A node's lag is the age of the first such sample beyond its
/// position, so it needs no common clock, and it also grows while the node is silent.
/// Invariants: the samples ascend in time and index. The quickest node is always `current`.
class lag_meter {
public:
  struct own_position {
    log_index executed;
    log_index logged;
    duration unsynced_for{};  ///< how long the journal has kept a report waiting
  };
  /// `report_every`: the time between two ticks, and between a busy member's reports.
  lag_meter(node_id self, duration report_every) : self_(self), report_every_(report_every) {}

  void tick(const own_position& own, const peer_progress& peers, time_point now);
  /// Counts an executed batch towards `queue_delay`.
  void executed(std::size_t commands, duration took);
  /// After `tick`: estimates `queue_delay`. `commands` wait for the executor, including the running batch's.
  void estimate_queue(std::size_t commands, duration running_for);

  [[nodiscard]] const lag_status& own() const { return own_; }
  /// Of another node that has reported this position.
  [[nodiscard]] lag_status of(log_index position) const;

  /// Whether a majority of the members has reported since the start.
  [[nodiscard]] bool has_heard_majority() const { return first_target_.has_value(); }
  /// Whether this replica has also reached the position that they had. The age of earlier batches is unknown.
  [[nodiscard]] bool has_caught_up() const { return has_caught_up_; }
  /// Updates these two.
  void check_start(log_index executed, const peer_progress& peers);

private:
  struct sample {
    log_index end;
    time_point at;
  };
  struct batch_cost {
    std::size_t commands = 0;
    duration took{};
  };

  void add_sample(log_index end);
  [[nodiscard]] duration age_of(log_index position) const;
  /// `before` lowers the thresholds, so that the pace does not flap.
  [[nodiscard]] member_pace pace_of(duration lag, member_pace before) const;

  node_id self_;
  duration report_every_;
  time_point now_{};
  std::vector<sample> samples_;
  duration least_lag_{};
  duration backlog_age_{};
  lag_status own_;
  std::deque<batch_cost> costs_;  ///< newest first
  std::optional<log_index> first_target_;
  bool has_caught_up_ = false;
};

}  // namespace quorate
