// SPDX-License-Identifier: BSD-3-Clause
// Describes all pools as one router sees them.
// Internal header: it may change in any release.
#pragma once

#include "actors/messages.pb.h"
#include "runtime/framework/pools/pool_directory.hpp"

namespace quorate {

using pool_channels = std::map<node_id, pool_channel>;

/// Returns the nodes that are to run each pool, at most limits::pool_nodes_max of them.
[[nodiscard]] std::map<std::string, std::vector<node_id>> advertised_pools(const wire::Epoch& record);

/// A node counts as reachable if it has been heard since `asked_at`.
[[nodiscard]] pool_wire::Survey survey_of(const pool_queues& pools, const pool_channels& channels,
                                          const wire::Epoch& record, time_point asked_at);

}  // namespace quorate
