// SPDX-License-Identifier: BSD-3-Clause
// Decides for how long the parent of a split is needed after its children serve.
//
// A member that has missed the split has only the parent. That may be the last copy of the keys, and with the parent's log the
// member makes its children without copying them. So the parent's row stays until each of its holders has the state of all
// shards that descend from it, or has left them.
#pragma once

#include "runtime/shards/shard_view.hpp"

#include <functional>

namespace quorate {

/// Whether a child's replica that has executed this epoch has the state that it began with.
[[nodiscard]] bool has_inherited_state(epoch_id executed);

/// Whether `node` holds a shard that descends from the parent, and has neither its state nor that of an ancestor between
/// them. `executed_epoch` returns the newest epoch of a group on that node, or 0.
[[nodiscard]] bool lacks_descendant(const shards::Shard& parent, node_id node, const shard_map& map,
                                    const std::function<epoch_id(group_id)>& executed_epoch);

/// The holders that are in the cluster and have not reported that they can do without the parent.
[[nodiscard]] std::vector<node_id> nodes_needing_parent(const shards::Shard& parent, const shard_view& view);

/// Those of them that are down, so that the parent stays until they return or are removed.
[[nodiscard]] std::vector<node_id> absent_nodes_needing_parent(const shards::Shard& parent,
                                                               const shard_view& view);

/// Whether a holder that is up keeps the view of a backup that began before the split.
[[nodiscard]] bool is_read_by_backup(const shards::Shard& parent, const shard_view& view);

/// Whether the shard has been split, and a restore or a recovery has replaced one of its descendants. A replica that has
/// missed the split may then have writes that no other has. \pre `row` is of the map's history
[[nodiscard]] bool has_replaced_descendant(const shards::Shard& row, const shard_map& map);

}  // namespace quorate
