// SPDX-License-Identifier: BSD-3-Clause
// The rule by which a keyspace needs more shards, shared by the planner and by quorate doctor.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace quorate {

/// A replica of this size takes two minutes to move at the default rate.
inline constexpr std::uint64_t split_above_bytes = std::uint64_t{8} << 30;
/// The rule puts no more replicas on a node, so that it has room for the parents and for those of a failed node.
inline constexpr std::uint64_t split_replicas_of_node_max = 128;

struct split_facts {
  std::uint32_t replicas = 0;                    ///< of each shard
  std::uint64_t nodes = 0;                       ///< that can hold them
  std::vector<std::uint64_t> bytes = {};         ///< one entry for each shard; 0 if its size is unknown
  std::uint64_t other_replicas = 0;              ///< of other keyspaces, on the node that has most of them
  std::vector<std::uint64_t> busy_percent = {};  ///< like `bytes`, or empty
  std::uint32_t cores = 0;                       ///< of the smallest node; 0 if that is unknown
  std::map<std::string, std::uint64_t> others = {};  ///< replicas of other keyspaces, by node

  /// The figures of a shard that is pruning include its sibling's half, so they count as unknown.
  void add_shard(std::uint64_t size, std::uint64_t busy, bool is_pruning) {
    bytes.push_back(is_pruning ? 0 : size);
    busy_percent.push_back(is_pruning ? 0 : busy);
  }
  void add_other(const std::string& node) { other_replicas = std::max(other_replicas, ++others[node]); }
};

struct split_advice {
  std::uint32_t shards = 0;  ///< the present number times a power of two
  std::string why = {};      ///< empty if that is the present number
};

/// Doubles the shards while the fullest node would have over 1.2 times its even share of the replicas, the median
/// shard would exceed `split_above_bytes`, or it would be busy over half of the time on nodes with fewer replicas than
/// cores. The largest or busiest shard does not count, because one tag cannot be divided. Nor does the rate of writes,
/// because more shards cost more CPU per write.
[[nodiscard]] split_advice advise_split(split_facts facts);

}  // namespace quorate
