// SPDX-License-Identifier: BSD-3-Clause
// The keyspaces of a cluster and the placement of their shards.
#pragma once

#include "actors/errors.hpp"
#include "actors/ids.hpp"
#include "actors/store.hpp"
#include "runtime/shards/shards.pb.h"

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace quorate {

/// The feature level from which a cluster can have keyspaces.
inline constexpr std::uint32_t shards_level = 5;

namespace limits {

inline constexpr std::size_t keyspaces_max = 64;
inline constexpr std::uint32_t shards_max = 1'024;        ///< of one keyspace
inline constexpr std::size_t replicas_of_node_max = 256;  ///< of all keyspaces

}  // namespace limits

/// Rows are immutable, and versions of the map share the rows that did not change.
using shard_row = std::shared_ptr<const shards::Shard>;

struct keyspace_entry {
  shards::Keyspace settings;
  std::vector<shard_row> shards;  ///< by shard number
};

/// A part of group 0's state, changed only by shards::Command.
/// Invariants: the target of a row is among its holders; a plan only adds holders, and only a report for the current
/// plan removes them; group IDs are never reused.
class shard_map {
public:
  /// Reads the map from group 0's store. It is empty if no keyspace was ever created.
  [[nodiscard]] static std::variant<shard_map, failure> load(const store_view& view);

  /// One more than the index of the batch that last changed the map; 0 if none has.
  [[nodiscard]] std::uint64_t version() const { return version_; }
  [[nodiscard]] const std::map<std::string, keyspace_entry, std::less<>>& keyspaces() const {
    return keyspaces_;
  }
  /// Null if there is none.
  [[nodiscard]] const keyspace_entry* find(std::string_view keyspace) const;
  [[nodiscard]] shard_row find(group_id group) const;
  /// Whether the group once had a row and has none now: its keyspace was dropped, or a restore replaced it.
  [[nodiscard]] bool was_removed(group_id group) const;
  /// Whether a restore replaced the group, so that its data is to be set aside instead of erased.
  [[nodiscard]] bool was_replaced(group_id group) const;
  /// Identifies the history of group 0 that this map belongs to. It changes with a forced recovery or a restore of group 0,
  /// after which versions and group IDs of the earlier history cannot be compared with this map's.
  [[nodiscard]] std::uint64_t history() const { return history_; }

private:
  std::uint64_t version_ = 0;
  std::uint64_t history_ = 0;
  std::map<std::string, keyspace_entry, std::less<>> keyspaces_;
};

using shared_map = std::shared_ptr<const shard_map>;

[[nodiscard]] bool is_holder(const shards::Shard& row, node_id node);
[[nodiscard]] bool is_target(const shards::Shard& row, node_id node);
/// Whether the shard has finished its current plan.
[[nodiscard]] inline bool is_stable(const shards::Shard& row) {
  return row.stable_plan() == row.plan();
}

}  // namespace quorate
