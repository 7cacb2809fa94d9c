// SPDX-License-Identifier: BSD-3-Clause
// What a node knows about the cluster's shards, and the messages that distribute it within the node.
#pragma once

#include "actors/messages.pb.h"
#include "actors/traffic.hpp"
#include "runtime/access/rules.hpp"
#include "runtime/messages/admission.hpp"
#include "runtime/shards/replica_report.hpp"
#include "runtime/shards/shard_map.hpp"

#include <map>
#include <memory>
#include <set>

namespace quorate {

/// What this node believes about another. Nothing that must be safe depends on it.
struct node_health {
  bool reachable = false;  ///< from this node
  /// A majority of group 0's members does not hear it. Known only at members; elsewhere false.
  bool unheard = false;
  disk_level disk = disk_level::roomy;
  friend bool operator==(const node_health&, const node_health&) = default;
};
/// Has an entry for this node, for group 0's members, and for each node that shares a shard with this one. At a member it has
/// one for every node.
using health_by_node = std::map<node_id, node_health>;

/// An immutable copy of what the shard roles need from group 0. No pointer in it is null.
struct shard_view {
  shared_map map;
  std::shared_ptr<const wire::Epoch>
      record;  ///< of group 0: its members and observers are the cluster's nodes
  shared_rules rules;
  health_by_node health;
  bool majority = true;  ///< of group 0 is reachable
  /// Empty while this node is a member or an observer of group 0. Otherwise the text of its `moved`
  /// responses.
  std::string moved = {};
  /// The last report of this node and of each other one that has sent any; see shard_health.hpp.
  reports_by_node reports = {};
  std::set<group_id> paused = {};  ///< this node's replicas that are paused or erased for lack of disk space
};
using shared_view = std::shared_ptr<const shard_view>;

/// Group 0's replica -> reconciler: at its start, and whenever one of these changes.
struct cluster_changed {
  static constexpr std::string_view name = "cluster_changed";
  shared_map map;
  std::shared_ptr<const wire::Epoch> record;
  shared_rules rules;
  std::string moved = {};  ///< see shard_view; it follows from `record`
};
QUORATE_LOCAL_MESSAGE(cluster_changed, reconciler)

/// membership -> reconciler, whenever it changes.
struct health_changed {
  static constexpr std::string_view name = "health_changed";
  health_by_node nodes;
  bool majority = true;
  reports_by_node reports = {};
};
QUORATE_LOCAL_MESSAGE(health_changed, reconciler)

/// reconciler -> membership: exchange heartbeats with these nodes too, because they share a shard with this one.
struct shard_peers {
  static constexpr std::string_view name = "shard_peers";
  std::set<node_id> nodes;
};
QUORATE_LOCAL_MESSAGE(shard_peers, membership)

/// reconciler -> membership, whenever it changes: what other nodes are to know of this node's replicas.
struct own_replicas {
  static constexpr std::string_view name = "own_replicas";
  replica_reports replicas;
  std::set<group_id> opening;  ///< those that have not started yet
  friend bool operator==(const own_replicas&, const own_replicas&) = default;
};
QUORATE_LOCAL_MESSAGE(own_replicas, membership)

// The reconciler sends each new view to these roles.
struct router_view {
  static constexpr std::string_view name = "router_view";
  shared_view view;
};
QUORATE_LOCAL_MESSAGE(router_view, router)
struct service_view {
  static constexpr std::string_view name = "service_view";
  shared_view view;
};
QUORATE_LOCAL_MESSAGE(service_view, shard_service)
struct planner_view {
  static constexpr std::string_view name = "planner_view";
  shared_view view;
};
QUORATE_LOCAL_MESSAGE(planner_view, planner)
struct coordinator_view {
  static constexpr std::string_view name = "coordinator_view";
  shared_view view;
};
QUORATE_LOCAL_MESSAGE(coordinator_view, replica)
struct node_view {
  static constexpr std::string_view name = "node_view";
  shared_view view;
};
QUORATE_LOCAL_MESSAGE(node_view, node)

}  // namespace quorate
