// SPDX-License-Identifier: BSD-3-Clause
// Decides when a node with a full disk stops following the log of group 0.
#pragma once

#include "actors/disk_backed.hpp"
#include "runtime/messages/local_messages.hpp"

#include <deque>

namespace quorate {

/// Group 0 pauses later than a shard (see replica_pause), at a *floor* of about half of the reserve, because requests depend on
/// its users and shard map. A node that holds shards needs the map to shed them, and goes on to half of the floor. So does a
/// member that the majority needs, while it catches up. After that it never pauses, since the cluster refuses growing commands.
/// Messages take space only after they have passed mailboxes and a memtable. So the node also pauses above the floor, until the
/// next flush, if those that it has admitted could fill the disk.
/// Invariant: the floor does not depend on the past, so restarts use up no space.
class log_pause {
public:
  /// A message that may carry batches of group 0.
  struct admitted {
    std::size_t bytes = 0;
  };

  /// `space` is that of group 0's store; nothing while the disks are above the reserve.
  void on(const std::optional<disk_space>& space, bool holds_shards);
  void on(const connectivity& peers);
  /// `flushed` is that of the store.
  void on(const replica_stats& replica, log_index flushed);
  void on(const admitted& message);

  [[nodiscard]] bool paused() const { return paused_; }
  /// Whether the protocol's roles must not get a message of this size. They fetch many batches at once and out of order,
  /// so a node with very little space catches up through sync.
  [[nodiscard]] bool keeps_from_protocol(std::size_t bytes) const;
  /// While paused: the size of the largest state that would end the pause in place of the present one.
  [[nodiscard]] std::optional<std::uint64_t> snapshot_bytes_max() const;

private:
  /// The messages admitted between two reports of the replica.
  struct unflushed {
    std::uint64_t end = 0;  ///< of the log at the second report
    std::uint64_t bytes = 0;
  };

  void track_flushes(const replica_stats& replica, log_index flushed);
  [[nodiscard]] std::uint64_t floor() const;
  /// Of the fuller disk.
  [[nodiscard]] std::uint64_t free_bytes() const;
  void decide();

  std::optional<disk_space> space_;
  std::shared_ptr<const wire::Epoch> votes_in_;  ///< null without a vote
  std::uint64_t arriving_bytes_ = 0;             ///< admitted since the last report
  std::deque<unflushed> unflushed_;
  std::uint64_t unflushed_bytes_ = 0;  ///< their sum
  bool holds_shards_ = false;
  bool is_needed_ = false;
  bool is_behind_ = true;  ///< since the start or a pause
  bool paused_ = false;
};

}  // namespace quorate
