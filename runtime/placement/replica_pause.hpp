// SPDX-License-Identifier: BSD-3-Clause
// Decides when a shard replica on a full disk pauses.
#pragma once

#include "runtime/shards/replica_messages.hpp"
#include "runtime/shards/shard_view.hpp"

namespace quorate {

/// What the reconciler knows about one of its replicas.
struct pause_facts {
  node_id self;
  const shards::Shard& row;
  const shard_progress* progress;  ///< null until the replica has started
  const health_changed& peers;
  const disk_measured& disk;
};

/// Below the disk reserve, a replica pauses if its shard can go on without it. Otherwise the shard takes only writes that
/// free space (see majority_has_room), and the replica runs, so that reads, deletes, drops and moves keep working. To catch
/// up for that it may use half of the reserve.
///
/// A paused replica hears no peer and its clock stands, which its protocol cannot tell from a partition and a slow
/// process. So a wrong decision costs availability or disk space, but never safety.
/// Invariant: above the reserve, a replica stays paused only if its shard does not need it and what it has missed does not fit.
class replica_pause {
public:
  /// Returns whether `paused` has changed.
  bool update(const pause_facts& facts);
  [[nodiscard]] bool paused() const { return paused_; }

private:
  [[nodiscard]] bool lacks_space_to_catch_up(const pause_facts& facts);
  /// Whether catching up would take a disk that has room again back to its reserve.
  [[nodiscard]] bool would_fill_disk(const pause_facts& facts) const;
  [[nodiscard]] std::uint64_t missed_bytes(const pause_facts& facts) const;

  bool paused_ = false;
  std::uint64_t reserve_bytes_ = 0;              ///< when the disk was last full
  std::optional<std::uint64_t> bytes_at_pause_;  ///< of the largest other replica
  std::optional<std::uint64_t> free_min_;        ///< while it is needed: the free bytes that it must leave
};

}  // namespace quorate
