// SPDX-License-Identifier: BSD-3-Clause
// Decides when a replica reports its position, and to which nodes.
#pragma once

#include "runtime/replica/replica_view.hpp"

namespace quorate {

/// Members get a report at each tick while there is news, and all recipients get one a second. Each includes this replica,
/// which so learns what is durable.
/// Invariant: a position is saved before it is reported.
class progress_reporter {
public:
  /// At a tick: the recipients of a report, or none. `working`: the other replicas of a shard must stay awake.
  [[nodiscard]] std::vector<node_id> take_due(const replica_view& group, bool working, time_point now);
  /// The recipients of a report that cannot wait for the tick.
  [[nodiscard]] std::vector<node_id> take_all(const replica_view& group, time_point now);
  void report_soon() { told_at_ -= 1s; }
  /// The next tick syncs the journal, even if the position has not changed.
  void sync_soon() { wants_sync_ = true; }
  /// Sends the report once the log below its position is durable.
  void send(const std::vector<node_id>& to, wire::Applied msg, replica_out& o);
  /// This replica has received a report of its own.
  void synced() { unsynced_since_.reset(); }
  [[nodiscard]] duration unsynced_for(time_point now) const { return now - unsynced_since_.value_or(now); }

  void verify(const replica_view& group) const;

private:
  [[nodiscard]] std::vector<node_id> take(std::vector<node_id> to, const replica_view& group, time_point now);

  log_index marked_;  ///< the log is durable up to here, once the journal has synced
  log_index told_;
  bool wants_sync_ = false;
  std::optional<time_point> unsynced_since_;
  time_point told_at_{};
  time_point told_observers_at_{};
};

}  // namespace quorate
