// SPDX-License-Identifier: BSD-3-Clause
// The log of the batches that a replica has executed: replay, service to peers and truncation.
#pragma once

#include "runtime/replica/flush_schedule.hpp"
#include "runtime/replica/replay_check.hpp"
#include "runtime/replica/replica_view.hpp"

namespace quorate {

/// Invariants: the log ends at the visible state, and begins no later than the store's last flush. The protocol forgets
/// only executed batches.
/// Durability: rows are saved lazily. A majority has voted for each batch, so what a crash loses can be learned again.
class executed_log {
public:
  explicit executed_log(const replica_setup& setup);

  /// Replays the journal's batches on `state`, and begins forced epochs on the way. Throws `replay_mismatch` if `checked`.
  void recover(const journal_view& saved, const replica_setup& setup, executor& state, bool checked);
  void start(const store& state, effects& o);
  /// Appends the batch that `state` has just executed, with its record, if any.
  void append(const placed_batch& entry, const executor& state, effects& o, const payload& record = {});
  /// The state has been replaced by one at `next`.
  void state_replaced(log_index next, effects& o);
  /// Answers sync with entries, or with a snapshot if they are gone.
  void serve(const fetch_log& msg, const replica_view& group, replica_out& o);

  void flush_when_due(store& state, time_point now);
  /// Flushes before a shard sleeps. Returns false while a flush is running.
  [[nodiscard]] bool flush_at_rest(store& state, time_point now);
  /// Has `trim` drop the entries below `index` as soon as all members have them. Returns whether some are left.
  [[nodiscard]] bool purge_below(log_index index, store& state);
  /// Truncates this log and the protocol's, as far as the store and the peers allow.
  void trim(const replica_view& group, replica_out& o);

  [[nodiscard]] const replica_log& entries() const { return log_; }
  [[nodiscard]] log_server& server() { return server_; }

  void verify(const replica_view& group) const;

private:
  friend struct testing::spoil<executed_log>;

  /// Lowers `droppable` to what the receivers of snapshots still need, if there is room for that.
  [[nodiscard]] log_index keep_for_snapshots(log_index droppable, const replica_view& group,
                                             time_point now) const;

  replica_log log_;
  replay_check replay_;
  flush_schedule flushes_;
  log_server server_;
  log_index forgotten_;
  log_index purged_below_;
  bool leftover_ = false;  ///< the journal has rows that do not fit the recovered log
  bool forced_ = false;    ///< it has rows below the log, which lead to a forced epoch
};

}  // namespace quorate
