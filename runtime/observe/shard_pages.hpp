// SPDX-License-Identifier: BSD-3-Clause
// What the status endpoints, the console and the metrics show of keyspaces.
#pragma once

#include "runtime/observe/shard_board.hpp"
#include "runtime/shards/keyspace_status.hpp"

#include <nlohmann/json_fwd.hpp>

namespace quorate {

/// One entry of `shards` in GET /keyspaces/K. \pre `shard` was made from a view
[[nodiscard]] nlohmann::ordered_json shard_json(const shard_placement& shard);

/// This node's replicas, ordered by keyspace and shard: `shards` in GET /cluster.
[[nodiscard]] nlohmann::ordered_json local_shards_json(const shard_board::contents& shards);
/// The placement of every shard: `keyspaces` in the console's state.
[[nodiscard]] nlohmann::ordered_json placement_json(const shard_board::contents& shards);

struct keyspace_figures {
  std::uint64_t replicas = 0;  ///< on this node
  std::uint64_t awake = 0;     ///< of those
  std::uint64_t moving = 0;    ///< shards of the whole keyspace
  std::uint64_t unavailable = 0;
  std::uint64_t commands = 0;
  std::uint64_t batches = 0;
  std::uint64_t forwarded = 0;
  std::uint64_t degraded = 0;  ///< available shards that lack a replica that serves
};
/// For each keyspace that is in the map or has a replica here.
[[nodiscard]] std::map<std::string, keyspace_figures>
figures_by_keyspace(const shard_board::contents& shards);

}  // namespace quorate
