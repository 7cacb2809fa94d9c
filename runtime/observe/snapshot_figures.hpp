// SPDX-License-Identifier: BSD-3-Clause
// What the status endpoints and the metrics show of snapshots that a node receives.
#pragma once

#include "runtime/observe/shard_board.hpp"

#include <nlohmann/json_fwd.hpp>

namespace quorate {

/// Sets the field `snapshot` of `entry`, if a transfer is in progress.
void add_snapshot_json(nlohmann::ordered_json& entry, const snapshot_progress& progress);

/// The transfers of group 0 and of all shard replicas together. Bytes and restarts are sums, and the time is the longest.
[[nodiscard]] snapshot_progress all_snapshots(const snapshot_progress& of_group_0,
                                              const shard_board::contents& shards);

}  // namespace quorate
