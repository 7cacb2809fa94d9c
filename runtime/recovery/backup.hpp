// SPDX-License-Identifier: BSD-3-Clause
// Writes a node's state to a snapshot file, and starts a new cluster from one.
#pragma once

#include "runtime/recovery/node_storage.hpp"
#include "runtime/recovery/snapshot_loader.hpp"
#include "runtime/shards/shards.pb.h"

namespace quorate {

/// A key among the bootstrap rows that exists from the start of a restore until its end.
inline constexpr std::string_view restore_begun = "r";

/// Returns a generator of a snapshot file (snapshot_file.hpp), or null before the node has a cluster.
/// Sets all fields of `head` except `current`. `machine` is the name of the cluster's state machine.
[[nodiscard]] std::function<bool(std::string&)>
begin_backup(const node_storage& storage, std::string_view machine, wire::SnapshotHead& head);

/// The same for `state`, a view of this node's replica of the shard. Null if that waits for a peer's state.
[[nodiscard]] std::function<bool(std::string&)> begin_shard_backup(const node_storage& storage,
                                                                   const shards::Shard& row,
                                                                   std::shared_ptr<const store_view> state,
                                                                   wire::SnapshotHead& head);

/// The only rows that the next two functions read.
[[nodiscard]] std::vector<std::string> keys_of_snapshot_head();
/// These two only set `head`, and return false where those above return null.
[[nodiscard]] bool describe_backup(const node_storage& storage, std::string_view machine,
                                   const std::shared_ptr<const store_view>& now, wire::SnapshotHead& head);
[[nodiscard]] bool describe_shard_backup(const node_storage& storage, const shards::Shard& row,
                                         const std::shared_ptr<const store_view>& state,
                                         wire::SnapshotHead& head);

/// Returns a generator of the snapshot of a shard that has executed nothing. \pre head.next() == 0
[[nodiscard]] std::function<bool(std::string&)> write_empty_snapshot(const wire::SnapshotHead& head);

/// Makes an empty data directory the only member of a cluster with the state in the snapshot that `read` supplies, and that
/// messages call `name`. Its rows go straight into the store.
/// Errors: bad_config if the directory is in use by a cluster or the snapshot does not fit, io_failed.
/// `before_commit` may be null. It is called once they are all verified, and its failure ends the restore.
/// The new history records `origin`; see members/lineage.hpp.
[[nodiscard]] status restore_snapshot(const node_storage& storage, const std::string& cluster_name,
                                      const std::string& name, const snapshot_source& read,
                                      const known_names& known, node_logger& log,
                                      const std::function<status()>& before_commit, std::string_view origin,
                                      const snapshot_edit& edit = {}, bool may_lack_keyspaces = false);

/// Erases the rows of a restore that did not finish, and frees their space. `check_restore_finished` still fails.
/// This and the next function do nothing to a directory that belongs to a cluster.
[[nodiscard]] status erase_restored_rows(const node_storage& storage);
/// Makes the directory of a restore that did not finish empty again, so that it can join a cluster.
[[nodiscard]] status erase_unfinished_restore(const node_storage& storage);

/// Fails with `corrupt` if a restore into this directory did not finish.
[[nodiscard]] status check_restore_finished(const node_storage& storage);

}  // namespace quorate
