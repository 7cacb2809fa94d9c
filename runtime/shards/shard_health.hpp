// SPDX-License-Identifier: BSD-3-Clause
// The one rule that decides which replicas of a shard serve, and whether the shard is available.
#pragma once

#include "runtime/shards/shard_view.hpp"

#include <optional>
#include <string>
#include <vector>

namespace quorate {

/// Whether a member in this state votes, or is about to.
[[nodiscard]] bool can_vote(replica_state state);

/// Whether the row is a child whose parent is not succeeded yet. It must stay on the parent's nodes until then.
[[nodiscard]] bool is_taking_over(const shards::Shard& row, const shard_map& map);

struct shard_epoch {
  epoch_id number;
  std::vector<node_id> members;
};

/// The newest epoch of the shard that its row or a holder's report shows. The map records only the epoch of the current
/// plan, so it never learns of one whose plan was replaced before the report arrived.
[[nodiscard]] shard_epoch newest_epoch_of(const shards::Shard& row, const reports_by_node& reports);

struct replica_health {
  node_id node;
  std::string name;
  bool member = false;  ///< of the shard's newest epoch
  /// `serving` only if the node is reachable with the disk that the shard knows, and the replica is a member of the
  /// newest epoch, has caught up, and is neither quarantined nor stopped.
  replica_state state = replica_state::starting;
  std::optional<shard_load> load = std::nullopt;  ///< unset without a report
};

struct shard_health {
  std::vector<replica_health> replicas;  ///< of all holders, the row's target first
  /// A majority of the members can vote: each serves, or is starting or catching up.
  bool available = false;
  /// It is not available, and will not repair itself. Only such a shard may be restored or declared empty.
  bool restorable = false;
  std::optional<shard_load> load = std::nullopt;  ///< the largest figures of the members that serve

  [[nodiscard]] std::size_t members() const;
  [[nodiscard]] std::size_t serving() const;
  /// Null if the node is no holder.
  [[nodiscard]] const replica_health* find(node_id node) const;
};

/// Judges shards by a node's view. The result is a belief, which `apply` must not depend on. A reachable node that sends
/// no reports is taken to serve.
class shard_judge {
public:
  /// `view` must outlive the object.
  explicit shard_judge(const shard_view& view) : view_(view), nodes_(nodes_in(*view.record)) {}

  /// A child whose parent still serves its keys has the parent's health, and half of its load.
  [[nodiscard]] shard_health health_of(const shards::Shard& row) const;
  [[nodiscard]] const cluster_nodes& nodes() const { return nodes_; }

private:
  [[nodiscard]] shard_health own_health_of(const shards::Shard& row) const;
  [[nodiscard]] const replica_report* report_of(node_id node, const shards::Shard& row) const;
  [[nodiscard]] bool is_reachable(node_id node) const;
  /// Whether the node is unreachable for the cluster, and not only for this node.
  [[nodiscard]] bool is_down(node_id node) const;
  [[nodiscard]] replica_state state_of(node_id node, bool member, const shards::Shard& row,
                                       epoch_id newest) const;

  const shard_view& view_;
  cluster_nodes nodes_;
};

}  // namespace quorate
