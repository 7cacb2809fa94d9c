// SPDX-License-Identifier: BSD-3-Clause
// Turns a node's view of the cluster into the input of the placement function, and its output into a plan.
#pragma once

#include "runtime/placement/move_history.hpp"
#include "runtime/placement/placement.hpp"
#include "runtime/placement/planner_setup.hpp"
#include "runtime/shards/shard_health.hpp"
#include "runtime/shards/shard_view.hpp"

namespace quorate {

/// What placement needs to know about a node of group 0.
struct node_state {
  node_id id;
  const wire::Member* described = nullptr;  ///< points into the view's record
  bool joining = false;                     ///< it catches up in order to become a member
  bool unheard = false;                     ///< by a majority of the members
  bool full = false;
  bool unreachable = false;  ///< from this node only, or not for long enough to be unheard
  node_standing standing = node_standing::absent;
  shared_report report = nullptr;  ///< its last one, if any
  std::size_t parents = 0;         ///< its replicas of shards that were split, which never move
  bool is_room_awaited = false;    ///< it will report its room, but has not yet

  /// Whether it has recorded its zone and its machines. A node does so shortly after it joins or the level
  /// reaches 5.
  [[nodiscard]] bool is_described() const { return !described->zone().empty(); }
  [[nodiscard]] bool can_run(const shards::Keyspace& keyspace) const;
  [[nodiscard]] node_room room() const { return report ? report->room : node_room{}; }
};

/// For how long each unheard node has been so.
using unheard_durations = std::map<node_id, duration>;

/// Returns the nodes by ID. A member of group 0 judges their health by itself, and other nodes by what the
/// map records.
[[nodiscard]] std::vector<node_state> node_states(const shard_view& view, const planner_setup& setup,
                                                  const unheard_durations& unheard_for = {});

[[nodiscard]] std::vector<placement_node> placement_nodes(std::span<const node_state> nodes);
/// The keyspace without its shards.
[[nodiscard]] placement_keyspace placement_of(const shards::Keyspace& keyspace,
                                              std::span<const node_state> nodes);
/// The map's keyspaces in its order. Shards that are lost, ending or taking over from a parent are fixed, and
/// those that have yet to prune are pinned.
[[nodiscard]] std::vector<placement_keyspace> placement_of(const shard_map& map,
                                                           std::span<const node_state> nodes);

/// Whether a move of the shard may be held back until its size is reported.
[[nodiscard]] bool is_barred_until_measured(const shards::Shard& row, std::span<const node_state> nodes,
                                            const reports_by_node& reports);

/// Whether a report is still to come that says if the shard's nodes have room to split it.
[[nodiscard]] bool is_split_space_unknown(const shards::Shard& row, std::span<const node_state> nodes,
                                          const reports_by_node& reports);

/// The value that shards::Keyspace::features should have. All running nodes have these, or they could not
/// follow group 0.
[[nodiscard]] std::vector<std::string> features_for(const shards::Keyspace& keyspace,
                                                    const wire::Epoch& record);

/// The moves and the changes of level, features and health that the map lacks, or nothing if it is as it
/// should be.
[[nodiscard]] std::optional<shards::Command::Plan>
make_plan(const shard_view& view, std::span<const node_state> nodes, const move_history& history = {});

}  // namespace quorate
