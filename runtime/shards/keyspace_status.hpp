// SPDX-License-Identifier: BSD-3-Clause
// A keyspace's placement as operators see it (GET /keyspaces/K).
#pragma once

#include "runtime/shards/shard_health.hpp"
#include "runtime/shards/shard_map.hpp"
#include "runtime/shards/wait_text.hpp"

namespace quorate {

struct shard_placement {
  std::uint32_t shard = 0;
  group_id group;
  std::vector<std::string> members;  ///< of the last finished plan, by name; writes prefer the first
  std::vector<std::string> target;   ///< the same nodes, unless the shard is moving
  bool stable = false;               ///< it has all its replicas, and none has to move
  bool available = false;            ///< a majority of `members` is in the cluster and heard
  std::string why;                   ///< what it waits for; empty if it is stable and available
  shard_health health = {};          ///< empty unless the status was made from a view
  shard_wait waits_for = shard_wait::nothing;  ///< `why` for programs
};

struct split_status {
  std::uint32_t shards = 0;  ///< the number to reach; 0 if the keyspace is not splitting
  std::string why = {};      ///< the present step; empty unless the status was made from a view
  bool blocked = false;      ///< that step lacks a majority or room
};

struct keyspace_status {
  std::string name;
  std::string machine;
  std::string protocol;
  std::uint32_t replicas = 0;
  bool stable = false;  ///< all its shards are, and it is not splitting
  bool dropping = false;
  std::vector<shard_placement> shards;
  bool auto_shards = false;
  split_status split = {};
  std::string split_refusal = {};  ///< why the last split was given up
  /// The nodes that are down and have missed a split, whose old shards stay for them. Set only from a view.
  std::vector<std::string> parents_kept_for = {};
};

/// A keyspace of a node's configuration that has not been created yet.
struct waiting_keyspace {
  shards::Keyspace settings;
  std::string why;  ///< the cause and the remedy
};

/// Describes a keyspace of `map`. It uses only replicated state, so every node gives the same result.
/// `record` is group 0's.
[[nodiscard]] keyspace_status status_of(const keyspace_entry& keyspace, const shard_map& map,
                                        const wire::Epoch& record);

/// Describes a keyspace of the view by the replicas that serve: `members` are those of each shard's newest epoch,
/// `available` is that of shard_health, and a shard with a quarantined or stopped replica is not `stable`.
[[nodiscard]] keyspace_status status_of(const keyspace_entry& keyspace, const shard_view& view);

}  // namespace quorate
