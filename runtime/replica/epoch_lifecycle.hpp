// SPDX-License-Identifier: BSD-3-Clause
// Tracks a group's epochs on one node, from their beginning to their retirement.
#pragma once

#include "actors/ensure.hpp"
#include "actors/journal.hpp"
#include "actors/messages.pb.h"
#include "actors/outbox.hpp"
#include "runtime/replica/peer_progress.hpp"
#include "runtime/replica/replica_log.hpp"

#include <map>
#include <optional>
#include <string>

namespace quorate {

/// Whether `node` may run the roles of this epoch. It has erased its votes of the epochs below
/// `retired_below`.
[[nodiscard]] bool may_vote(node_id node, const wire::Epoch& record, epoch_id retired_below);

/// On each node, an epoch passes through these stages:
///  - *begun*: the replica has executed the end of the previous epoch. A member now runs the epoch's roles.
///  - *open*: those roles are running and accept commands. Only the newest epoch is open, and only on members.
///  - *closed*: a majority of a later epoch's members has durably applied all of it.
///  - *retired*: it is closed and durably applied here too, so its roles stop and their rows are erased.
/// The class saves and logs through `effects`; the replica sends the messages. `newest` is the record in the
/// replicated state, and `here` the replica's cursor in that epoch.
/// Invariants: the newest epoch has begun; an open epoch has roles here; a retired epoch is closed and has none.
/// Durability: beginning as a member and retiring are saved before any later `send`. That save also makes the log
/// below the epoch durable. After a restart, closing is learned again from peers.
/// Source: docs/internals/reconfiguration.md.
class epoch_lifecycle {
public:
  /// An epoch whose roles run on this node.
  struct own_epoch {
    wire::Epoch record;
    cursor at;  ///< its learner starts after this cursor
  };

  /// `first` is the founding epoch, which needs no saved row.
  epoch_lifecycle(node_id self, wire::Epoch first);

  /// Before recovery: the epochs below are closed, and this node must never run their roles.
  void bar_below(epoch_id below);

  /// The journal rows that force `record` to begin at its start index, and retire all earlier epochs.
  [[nodiscard]] static std::map<std::string, std::string> forced_rows(const wire::Epoch& record);
  /// The record that `forced_rows` has stored, if any.
  [[nodiscard]] static std::optional<wire::Epoch> forced_epoch_in(const journal_view& saved);

  /// Loads the saved epochs and takes their cursors from the recovered log. If `newest` is among them, it is open.
  /// An unreadable row is a fatal storage error.
  void recover(const journal_view& saved, epoch_id newest, cursor here, const replica_log& log);
  /// Replaces `recover` if the store is a placeholder, on which no epoch has roles.
  void recover_without_roles(epoch_id newest) { begun_ = newest; }

  /// False from the execution of an epoch's end until `begin`.
  [[nodiscard]] bool has_begun(epoch_id newest) const { return begun_ == newest; }
  /// Begins `newest`, and saves where `previous` ended. The two are equal if recovery found no row for `newest`.
  void begin(const wire::Epoch& newest, epoch_id previous, cursor here, const replica_log& log, effects& o);
  /// The roles of epoch `started` are running. Returns whether this has opened the newest epoch.
  [[nodiscard]] bool open(epoch_id started, const wire::Epoch& newest);
  /// Learns of closed epochs from a progress report.
  void heard(const wire::Applied& msg);
  /// Closes and retires the epochs that `peers` allows. Returns whether `retired_below` has advanced.
  [[nodiscard]] bool retire(const wire::Epoch& newest, const peer_progress& peers, effects& o);

  [[nodiscard]] bool votes_in(const wire::Epoch& record) const {
    return may_vote(self_, record, retired_below_);
  }
  [[nodiscard]] bool is_open() const { return open_; }
  [[nodiscard]] time_point began_at() const { return began_at_; }
  [[nodiscard]] epoch_id closed_below() const { return closed_below_; }
  [[nodiscard]] epoch_id retired_below() const { return retired_below_; }
  [[nodiscard]] const std::map<epoch_id, own_epoch>& own() const { return own_; }

  void verify(const wire::Epoch& newest) const;

private:
  friend struct testing::spoil<epoch_lifecycle>;

  node_id self_;
  wire::Epoch first_;
  std::map<epoch_id, own_epoch> own_;  ///< epochs whose roles run here or are starting
  std::optional<epoch_id> begun_;      ///< empty if recovery found no row for the newest epoch
  time_point began_at_{};
  bool open_ = false;
  epoch_id closed_below_;
  epoch_id retired_below_;
};

}  // namespace quorate
