// SPDX-License-Identifier: BSD-3-Clause
// Decides from the nodes' reports whether a shard has the disk space to grow, and how much a copy of it needs.
#pragma once

#include "runtime/shards/shard_view.hpp"

#include <span>

namespace quorate {

/// The free bytes that a node must have to receive a replica of this size. The margin allows for writes during the copy,
/// and keeps a replica from moving to a node that it would soon have to leave.
[[nodiscard]] constexpr std::uint64_t space_for_copy(std::uint64_t bytes) {
  return bytes + bytes / 4 + 1;
}

/// The free bytes that a node needs to split its replica of the shard. The children write their own rows anew while the parent
/// still has all. Each needs the whole size if the node cannot link files, or if it keeps the whole history.
[[nodiscard]] std::uint64_t space_for_children(const shards::Shard& row, node_id node,
                                               const reports_by_node& reports);

/// By node, the space for the children that the map lists and the node has not measured yet. Once it has, its own report
/// leaves out what they may still write.
[[nodiscard]] std::map<node_id, std::uint64_t> space_promised_to_splits(const shard_map& map,
                                                                        const reports_by_node& reports);

/// Null if the node has not reported a replica of the group.
[[nodiscard]] const replica_report* find_report(const reports_by_node& reports, node_id node, group_id group);
[[nodiscard]] bool is_stopped(const reports_by_node& reports, node_id node, group_id group);

/// The size of the shard's largest member that runs, or else of its largest stopped one; 0 without reports.
[[nodiscard]] std::uint64_t shard_bytes(const shards::Shard& row, const reports_by_node& reports);

/// The cores of the smallest node that holds shards and has reported them; 0 if none has.
[[nodiscard]] std::uint32_t fewest_cores(const shard_view& view);

/// Whether a majority of `members` can store further commands: each is reachable, has a disk below `refused_from`, and a
/// replica that is neither stopped nor quarantined. `without` does not count. Unknown nodes are taken to be able.
///
/// A replica on a full disk pauses while this holds, and the shard takes no writes while it does not. Together, these
/// rules keep writes off a full disk.
[[nodiscard]] bool majority_has_room(std::span<const node_id> members, group_id group,
                                     disk_level refused_from, const health_by_node& health,
                                     const reports_by_node& reports, node_id without = {});

/// Whether a parent may be sealed, or a child pruned. Both wait while full disks leave the shard no majority with room, so
/// that a split does not use the disk reserve.
[[nodiscard]] bool has_room_for_split(std::span<const node_id> members, group_id group,
                                      const health_by_node& health, const reports_by_node& reports);

}  // namespace quorate
