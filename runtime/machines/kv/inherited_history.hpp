// SPDX-License-Identifier: BSD-3-Clause
// The limits of a shard's history after a split.
//
// A split divides the keyspace's default limits among more shards, but a child still has all of its parent's revisions. So it
// starts with its parent's limits, which fall to its own as it gets new changes. The inherited history is then forgotten
// about when it would have been without the split. Changing these rules needs a new feature level.
#pragma once

#include "runtime/machines/kv/limits.hpp"
#include "runtime/machines/kv/rows.hpp"

namespace quorate::kvs {

/// The limits that compaction applies now. They are at least `h.revisions_max` and `h.bytes_max`.
[[nodiscard]] history_limits limits_in_effect(const head& h);

/// Replaces the parent's default limits by the child's. Limits that a command has set stay.
/// \pre `h` is still the parent's head
void divide_limits(head& h, const history_limits& of_parent, const history_limits& of_child,
                   std::uint32_t level);

/// Counts the bytes that a batch has added to the history, and ends each inherited limit that has fallen to the shard's own.
void lower_inherited_limits(head& h, std::uint64_t added_bytes);

}  // namespace quorate::kvs
