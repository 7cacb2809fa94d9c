// SPDX-License-Identifier: BSD-3-Clause
// Decides which nodes hold each shard.
#pragma once

#include "actors/ids.hpp"
#include "runtime/shards/shard_limits.hpp"

#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

namespace quorate {

enum class node_standing : std::uint8_t {
  open,     ///< takes replicas
  full,     ///< gets nothing new, and moves to it are given up; its replicas may move
  absent,   ///< gets nothing new, and keeps what it has
  overdue,  ///< like `absent`, but moves to it are given up, and a move for balance replaces it
  leaving,  ///< its replicas move to other nodes, if there are any
};

struct placement_node {
  node_id id;
  std::string zone;
  node_standing standing = node_standing::open;
  std::size_t replicas_max = limits::replicas_of_node_max;
  std::optional<std::uint64_t> free_bytes = std::nullopt;  ///< for further replicas; unset: unlimited
  std::uint64_t excess_bytes = 0;                          ///< replicas of this size should leave it
};

struct placement_shard {
  std::vector<node_id> target;        ///< empty for a new shard; writes prefer the first
  std::vector<node_id> members = {};  ///< the nodes that have its data, so that choosing them copies nothing
  bool fixed = false;                 ///< its replicas count, but must not change
  std::uint64_t bytes = 0;            ///< of one replica; 0 if that is unknown
  std::set<node_id> barred = {};      ///< nodes to which it is not copied, or no longer
  /// Stopped members that the shard can do without, and how many bytes a new copy would save on each.
  std::map<node_id, std::uint64_t> outdated = {};
  bool pinned = false;  ///< it is repaired, but not moved for the sake of balance or zones
  /// Former members, whose replicas are erased when the plan finishes. To rejoin, they must catch up like any other node.
  std::set<node_id> departed = {};
  friend bool operator==(const placement_shard&, const placement_shard&) = default;
};

struct placement_keyspace {
  std::string name;
  std::size_t replicas = 3;
  std::vector<placement_shard> shards = {};
  std::set<node_id> unable = {};  ///< nodes that cannot run it, and count as leaving here
  friend bool operator==(const placement_keyspace&, const placement_keyspace&) = default;
};

/// Changes the shards' targets. It keeps what may stay and copies as little as it can. In order of priority:
/// 1. Each shard has `replicas` nodes, and as few of them as possible in one zone.
/// 2. Open nodes of one zone differ by at most one replica of each keyspace. So do all open nodes, as far as
/// 1 allows.
/// 3. The same holds for their replicas of all keyspaces together.
/// 4. First places in the targets are spread evenly.
///
/// No node gets more than its `replicas_max`, or copies that exceed its `free_bytes`. If there are too few
/// nodes, a target keeps its leaving members or stays short. A node that is not in `nodes` counts as leaving.
///
/// A node with an excess of bytes or replicas sheds its largest replicas, but only as many as needed, and only
/// to other nodes. The one exception are `outdated` replicas: if erasing them ends the excess, they leave the
/// targets without a successor, and are copied anew when the node has room.
///
/// The result depends only on the arguments.
/// Source: ties are broken as in D. Thaler, C. Ravishankar, "A Name-Based Mapping Scheme for Rendezvous"
/// (1996).
void place_replicas(std::span<const placement_node> nodes, std::vector<placement_keyspace>& keyspaces);

}  // namespace quorate
