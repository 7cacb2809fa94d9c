// SPDX-License-Identifier: BSD-3-Clause
// The changes of the shard map that double the shards of a keyspace while it serves.
//
//   Split     each shard gets a step, and reports whether it is prepared
//   Double    each shard becomes a parent, and gets two children on the same nodes
//   Report    a parent is sealed; a child has finished its first plan; a child is pruned
//   Finish    the parent's row is removed
//
// Invariant: no child of an unsealed parent has finished a plan, and the parent serves only while it has both children. A child
// gets its state only from the seal, so a key is never served by two groups.
#pragma once

#include "runtime/shards/map_editor.hpp"

namespace quorate {

/// Executes a Split, a Double or a Finish.
[[nodiscard]] status execute_split_command(map_editor& editor, const shards::Command& command);

/// Applies what a report says about preparing and pruning. \pre the group has a row
void apply_split_report(map_editor& editor, const shards::Report& report);

/// Updates a row's parent or children after a report has finished its plan or ended it. `sealed_for` is the report's
/// `first_child`.
void update_relatives(map_editor& editor, const shards::Shard& row, std::uint32_t sealed_for);

/// Doubles the keyspace without any check. The children get new, contiguous group IDs. Those of a lost shard are placeholders.
void double_shards(map_editor& editor, const std::string& name);

/// Returns the row of a child on the parent's target, with a plan to finish. It is lost if the parent is.
/// \pre `half` is 0 or 1, and the keyspace has twice the parent's number of shards
[[nodiscard]] shards::Shard child_row(map_editor& editor, const shards::Shard& parent, std::uint32_t half);

/// The same, but a placeholder.
[[nodiscard]] shards::Shard unknown_child_row(map_editor& editor, shards::Shard parent, std::uint32_t half);

/// Records that the parent serves no more.
void mark_sealed(map_editor& editor, shards::Shard parent);

/// Stops routing to the row until it has finished a plan. Its holders keep their replicas.
void mark_lost(map_editor& editor, shards::Shard row);

/// The parent's children that are still shards of its keyspace.
[[nodiscard]] std::vector<shard_row> remaining_children(const shard_map& map, const shards::Shard& parent);

/// Keeps an unsealed parent from ever serving again, because another group takes the place of a child. It and its children
/// become lost. Its row stays, so that the other child can still be recovered from its replicas.
void fence_parent(map_editor& editor, shards::Shard parent);

/// The unsealed parent that serves the row's keys in its place. Null if there is none, or if the row is lost or has run itself.
[[nodiscard]] shard_row serving_parent(const shards::Shard& row, const shard_map& map);

/// Whether the row or its sibling has yet to take over. A parent that is kept only for lost children is no split in
/// progress: they need a recovery.
[[nodiscard]] bool is_handover_pending(const shards::Shard& row, const shard_map& map);

}  // namespace quorate
