// SPDX-License-Identifier: BSD-3-Clause
// Decides what group 0 has yet to learn about a shard replica. The reconciler sends and repeats the reports.
#pragma once

#include "runtime/shards/replica_messages.hpp"
#include "runtime/shards/shard_view.hpp"

#include <optional>

namespace quorate {

/// Returns a claim (map_claims.hpp) if the replica has outlived a recovery of group 0 or has executed a seal, and the
/// cluster's map does not show that yet. `is_foreign`: the row is from another history than that map.
[[nodiscard]] std::optional<shards::Report> due_claim(const shards::Shard& row,
                                                      const shard_progress& progress, bool is_foreign,
                                                      const cluster_changed& cluster);

/// Returns a report if the replica is a member and has done something that `row` does not show yet: finished its plan,
/// ended, answered a step of a split, or pruned. \pre `row` is from the history of `map`
[[nodiscard]] std::optional<shards::Report> due_report(const shards::Shard& row,
                                                       const shard_progress& progress, const shard_map& map);

}  // namespace quorate
