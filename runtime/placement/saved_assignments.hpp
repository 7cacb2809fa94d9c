// SPDX-License-Identifier: BSD-3-Clause
// The reconciler's assignments in the journal, for a node whose roles do not run.
#pragma once

#include "actors/journal.hpp"
#include "runtime/shards/shard_map.hpp"

namespace quorate {

/// The keys of the assignments in the reconciler's space; the group's ID follows the prefix.
inline constexpr std::string_view assignment_prefix = "g";
inline constexpr std::string_view assignments_end = "h";

/// The rows of the replicas that the node has. `saved` is the reconciler's space.
[[nodiscard]] std::vector<shard_row> assigned_rows(const journal_view& saved);

/// Returns the changes that take the plans out of all assignments. A node needs them when it moves to another history of
/// group 0, where a plan of its old one must not change a shard's members any more.
[[nodiscard]] std::vector<journal_op> rows_without_plans(const journal_view& saved);

}  // namespace quorate
