// SPDX-License-Identifier: BSD-3-Clause
// An operator's request to split a keyspace: its validation and its result.
#pragma once

#include "runtime/placement/admin_decision.hpp"
#include "runtime/placement/cluster_state.hpp"

namespace quorate {

/// Decides a `split` or `cancel_split` of `keyspace`. A request that a split in progress already covers only waits for it.
[[nodiscard]] admin_decision decide_split(const keyspace_admin& request, const keyspace_entry& keyspace,
                                          const shard_view& view, std::span<const node_state> nodes);

/// Returns nothing while the split continues. \pre `map` includes the request
[[nodiscard]] std::optional<status> result_of_split(const shards::Command::Split& split,
                                                    const shard_map& map);

}  // namespace quorate
