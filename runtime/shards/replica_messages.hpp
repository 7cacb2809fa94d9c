// SPDX-License-Identifier: BSD-3-Clause
// The messages between a node's reconciler, its shard replicas and the node that runs them.
#pragma once

#include "actors/traffic.hpp"
#include "runtime/messages/admission.hpp"
#include "runtime/shards/replica_report.hpp"
#include "runtime/shards/shard_map.hpp"

#include <set>

namespace quorate {

/// reconciler -> node: the assignment is durable, so open the store and run the group. It is sent again whenever `paused`
/// changes.
struct start_shard {
  static constexpr std::string_view name = "start_shard";
  shard_row row;
  epoch_id retired_below;  ///< an earlier replica on this node may have voted in the epochs below this one
  bool paused = false;     ///< see shard_runner::set_paused
  /// Unless the group has a store already, clone that of `row->parent()`, which runs here and has executed its seal.
  bool from_parent = false;
};
QUORATE_LOCAL_MESSAGE(start_shard, node)

/// reconciler -> node: the tombstone is durable, so end the group's roles and erase its data. Answered by `shard_erased`.
struct erase_shard {
  static constexpr std::string_view name = "erase_shard";
  group_id group;
  bool set_aside = false;  ///< keep the store's files under another name
};
QUORATE_LOCAL_MESSAGE(erase_shard, node)

/// runner -> reconciler: the group's roles have ended, and its journal rows and store are durably gone.
struct shard_erased {
  static constexpr std::string_view name = "shard_erased";
  group_id group;
};
QUORATE_LOCAL_MESSAGE(shard_erased, reconciler)

/// reconciler -> a shard's replica: at its start, and whenever one of these changes.
struct shard_assignment {
  static constexpr std::string_view name = "shard_assignment";
  shard_row row;                  ///< durable on this node
  std::set<node_id> unreachable;  ///< of the holders
  /// Bytes per second that the replica may copy while it catches up as a new replica. 0: it must wait for its turn.
  std::uint64_t copy_bytes = 0;
  bool paused = false;    ///< for lack of disk space
  bool may_seal = false;  ///< it is this parent's turn on this node
  bool may_prune = true;  ///< false while full disks leave the shard no majority with room
  friend bool operator==(const shard_assignment&, const shard_assignment&) = default;
};
QUORATE_LOCAL_MESSAGE(shard_assignment, replica)

/// A shard's replica -> reconciler: at its start, and whenever one of these changes.
struct shard_progress {
  static constexpr std::string_view name = "shard_progress";
  std::uint64_t plan = 0;  ///< that began the newest epoch
  epoch_id epoch;
  bool member = false;
  bool closed = false;   ///< all earlier epochs are
  bool ended = false;    ///< the end mark is executed
  bool copying = false;  ///< it is no member and has not caught up
  replica_state state = replica_state::starting;
  std::vector<node_id> members = {};  ///< of the newest epoch
  shard_load load = {};
  bool behind = false;  ///< it has not caught up with the other replicas since its start or its last pause
  // From the record's wire::Split:
  std::uint64_t split_step = 0;
  bool prepared = false;
  std::string split_refusal = {};
  group_id first_child = {};   ///< 0 unless it has executed a seal
  bool pruning = false;        ///< it has foreign rows, or no state yet
  bool serves_backup = false;  ///< see replica_report
  friend bool operator==(const shard_progress&, const shard_progress&) = default;
};
QUORATE_LOCAL_MESSAGE(shard_progress, reconciler)

/// The watcher of the node's disks -> reconciler, whenever one of these changes.
struct disk_measured {
  static constexpr std::string_view name = "disk_measured";
  disk_level level = disk_level::roomy;
  // Of the fullest disk, and only while `level` is full or worse.
  std::uint64_t free_bytes = 0;
  std::uint64_t reserve_bytes = 0;
  std::map<group_id, std::uint64_t> store_bytes = {};
  friend bool operator==(const disk_measured&, const disk_measured&) = default;
};
QUORATE_LOCAL_MESSAGE(disk_measured, reconciler)

/// A shard's replica -> node: stop or resume the clock and the timers of the sender's group.
struct shard_sleeps {
  static constexpr std::string_view name = "shard_sleeps";
  bool asleep = false;
};
QUORATE_LOCAL_MESSAGE(shard_sleeps, node)

}  // namespace quorate
