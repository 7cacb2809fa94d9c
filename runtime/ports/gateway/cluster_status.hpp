// SPDX-License-Identifier: BSD-3-Clause
// What a node knows of its cluster, for client protocols that report it in their own format.
#pragma once

#include "runtime/messages/local_messages.hpp"

#include <string>
#include <vector>

namespace quorate {

struct node_status {
  node_id id;
  disk_id disk;
  std::string name;
  std::string peer_address = {};  ///< "host:port"
  std::string etcd_address = {};  ///< "host:port"; empty if the node has no etcd port
  bool votes = false;
  bool reachable = false;  ///< from this node
  bool disk_full = false;
  bool state_differs = false;
};

/// Local knowledge, which may be stale.
struct cluster_status {
  health_state health = {};
  bool has_majority = false;
  /// Equal on all nodes, and different after a restore or forced recovery. 0 before the node has a cluster.
  std::uint64_t cluster_id = 0;
  disk_id self = {};
  std::uint64_t epoch = 0;
  std::uint32_t level = 0;                         ///< the feature level; 0 before the node has a cluster
  std::uint64_t applied = 0;                       ///< the number of log entries that this node has executed
  std::vector<node_status> nodes = {};             ///< members by ID, then observers by ID
  std::shared_ptr<const wire::Epoch> record = {};  ///< null before the node has a cluster
  bool has_left = false;  ///< the node has been removed, and no member needs it any more
  /// The node is catching up or repairing its state, so the cluster may have a higher `level`.
  bool level_may_be_outdated = false;
};

}  // namespace quorate
