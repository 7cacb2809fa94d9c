// SPDX-License-Identifier: BSD-3-Clause
// Reads the groups of a node whose roles do not run: one that is fenced, or about to leave its history.
#pragma once

#include "runtime/node/node_setup.hpp"
#include "runtime/observe/shard_board.hpp"
#include "runtime/server/node_boot.hpp"

namespace quorate {

[[nodiscard]] bool has_fence(const node_storage& storage);

/// Applies the journal's log to group 0's state, as a start does. `setup` needs neither store nor journal. Blocks.
/// \pre no replica runs
void replay_cluster_log(const node_storage& storage, node_setup setup);
/// The same for a starting node, with the settings that were fixed at bootstrap.
[[nodiscard]] status replay_without_roles(const booted_node& node, const running_node_setup& setup,
                                          const known_names& known);

/// Does the same for group 0 and for each shard replica, and shows them on `board` with the node's last map, so that local
/// backups can read them. A replica that cannot be opened is logged and left out. Blocks. \pre no replica runs
void show_stopped_replicas(const node_storage& storage, node_setup setup, shard_board& board,
                           node_logger& log);

}  // namespace quorate
