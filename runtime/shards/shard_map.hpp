// SPDX-License-Identifier: BSD-3-Clause
// The keyspaces of a cluster and the placement of their shards.
#pragma once

#include "actors/errors.hpp"
#include "actors/ids.hpp"
#include "actors/store.hpp"
#include "runtime/shards/shard_limits.hpp"
#include "runtime/shards/shards.pb.h"

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace quorate {

/// The feature level from which a cluster can have keyspaces.
inline constexpr std::uint32_t shards_level = 5;

/// Rows are immutable, and versions of the map share the rows that did not change.
using shard_row = std::shared_ptr<const shards::Shard>;

struct keyspace_entry {
  shards::Keyspace settings;
  std::vector<shard_row> shards;  ///< by shard number
};

/// A part of group 0's state, changed only through `map_editor` (see map_commands.hpp).
/// Invariants: the target of a row is among its holders; a plan only adds holders, and only a report for the current
/// plan removes them; group IDs are never reused.
class shard_map {
public:
  /// Reads the map from group 0's store. It is empty if no keyspace was ever created.
  [[nodiscard]] static std::variant<shard_map, failure> load(const store_view& view);
  /// The version of the map in the store, without reading the rest. Nothing if its row is damaged.
  [[nodiscard]] static std::optional<std::uint64_t> version_in(const store_view& view);
  /// A map with only these keyspaces and parents, for a client that received them from a node.
  [[nodiscard]] static shard_map of(std::uint64_t version, std::vector<keyspace_entry> keyspaces,
                                    std::uint64_t history = 0, std::vector<shard_row> parents = {});

  /// Rises with each batch that changes the map (see `version_at`); 0 if none has.
  [[nodiscard]] std::uint64_t version() const { return head_.version(); }
  [[nodiscard]] const std::map<std::string, keyspace_entry, std::less<>>& keyspaces() const {
    return keyspaces_;
  }
  /// Null if there is none.
  [[nodiscard]] const keyspace_entry* find(std::string_view keyspace) const;
  /// Also finds parents.
  [[nodiscard]] shard_row find(group_id group) const;
  /// Whether the group once had a row and has none now: its keyspace was dropped, or a restore replaced it.
  [[nodiscard]] bool was_removed(group_id group) const;
  /// Whether a restore replaced the group, so that its data is to be set aside instead of erased.
  [[nodiscard]] bool was_replaced(group_id group) const;
  /// Identifies the history of group 0 that this map belongs to. It changes with a forced recovery or a restore of group 0,
  /// after which versions and group IDs of the earlier history cannot be compared with this map's.
  [[nodiscard]] std::uint64_t history() const { return history_; }
  /// Whether a keyspace has or ever had this name.
  [[nodiscard]] bool was_used(std::string_view keyspace) const { return past_->names.contains(keyspace); }
  /// Whether the node's replicas are being moved away so that it can be removed.
  [[nodiscard]] bool is_draining(node_id node) const;
  /// Whether the node is draining and may be removed although it holds replicas.
  [[nodiscard]] bool is_abandoned(node_id node) const;
  /// Whether a majority of group 0's members did not hear the node at the last update.
  [[nodiscard]] bool is_unheard(node_id node) const;
  /// Whether the node's disk was full at the last update.
  [[nodiscard]] bool is_full(node_id node) const;
  /// The rows that list the node as a holder, including parents, by group ID.
  [[nodiscard]] std::vector<shard_row> held_by(node_id node) const;
  /// The shards of all keyspaces, by group ID.
  [[nodiscard]] const std::vector<shard_row>& rows() const { return rows_; }
  /// The rows that splits have taken out of `rows` and not yet removed, by group ID.
  [[nodiscard]] const std::vector<shard_row>& parents() const { return parents_; }
  /// The parent that may still serve this shard's keys, because the map does not show its seal. Null if there is none.
  [[nodiscard]] shard_row unsealed_parent(const shards::Shard& child) const;
  /// Whether the parent is sealed, and each child has run with a majority or has been replaced. It then only answers
  /// repeated requests.
  [[nodiscard]] bool is_succeeded(const shards::Shard& parent) const;
  /// Whether the keyspace is to get more shards, or has a parent that is not succeeded.
  [[nodiscard]] bool is_splitting(const keyspace_entry& keyspace) const;
  [[nodiscard]] const shards::Head& head() const { return head_; }

private:
  friend class map_editor;

  /// These only grow and seldom change, so versions of the map share them.
  struct past {
    std::set<std::string, std::less<>> names;
    std::set<group_id> replaced;
  };

  void index_rows();

  shards::Head head_;
  std::uint64_t history_ = 0;
  std::map<std::string, keyspace_entry, std::less<>> keyspaces_;
  std::vector<shard_row> rows_;
  std::vector<shard_row> parents_;
  std::shared_ptr<const past> past_ = std::make_shared<const past>();
};

using shared_map = std::shared_ptr<const shard_map>;

[[nodiscard]] bool is_holder(const shards::Shard& row, node_id node);
[[nodiscard]] bool is_target(const shards::Shard& row, node_id node);
[[nodiscard]] inline bool is_parent(const shards::Shard& row) {
  return row.first_child() != 0;
}
/// Whether the shard has finished its current plan.
[[nodiscard]] inline bool is_stable(const shards::Shard& row) {
  return row.stable_plan() == row.plan();
}

/// Group 0's members and observers by ID. The values point into `record`.
using cluster_nodes = std::map<node_id, const wire::Member*>;
[[nodiscard]] cluster_nodes nodes_in(const wire::Epoch& record);
/// Whether the node is one of them.
[[nodiscard]] bool is_in_record(const wire::Epoch& record, node_id node);

}  // namespace quorate
