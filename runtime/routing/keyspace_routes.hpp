// SPDX-License-Identifier: BSD-3-Clause
// The part of the shard map that is needed to route a keyspace's requests.
#pragma once

#include "runtime/shards/shard_map.hpp"

#include <string>
#include <vector>

namespace quorate {

struct shard_route {
  group_id group;
  std::uint64_t version = 0;        ///< of the row
  std::vector<node_id> nodes = {};  ///< the holders, in the order in which they are tried
  std::uint32_t members = 0;        ///< so many of the first nodes are believed to be members
  friend bool operator==(const shard_route&, const shard_route&) = default;
};

/// A group that had the keys of several shards before a split, and still exists.
struct parent_route {
  shard_route route;
  std::uint32_t shard = 0;
  std::uint32_t shards = 0;  ///< the keyspace's number before that split
  bool sealed = false;       ///< new requests go to its children

  /// \pre `children` is `shards` times a power of two
  [[nodiscard]] bool precedes(std::uint32_t child, std::size_t children) const {
    return child / (children / shards) == shard;
  }
  friend bool operator==(const parent_route&, const parent_route&) = default;
};

struct keyspace_routes {
  std::string name;
  std::string machine = {};
  std::uint64_t history = 0;  ///< see shard_map::history
  std::uint64_t version = 0;  ///< of the map
  bool dropping = false;
  std::vector<shard_route> shards = {};  ///< by shard number
  std::uint32_t split_from = 0;          ///< see shards::Keyspace
  std::uint64_t id = 0;                  ///< see identity_of
  /// By group ID, so a parent comes before its children.
  std::vector<parent_route> parents = {};

  /// These two return null if there is none.
  [[nodiscard]] const parent_route* find_parent(group_id group) const;
  [[nodiscard]] const parent_route* find_parent(std::uint32_t shard, std::uint32_t count) const;
  friend bool operator==(const keyspace_routes&, const keyspace_routes&) = default;
};

/// Orders the holders: members that stay (in the target's order), members that leave, new targets, then all
/// others. Until the shard has reported an epoch, its first members are assumed.
[[nodiscard]] shard_route route_of(const shards::Shard& row);
[[nodiscard]] keyspace_routes routes_of(const shard_map& map, const keyspace_entry& keyspace);

}  // namespace quorate
