// SPDX-License-Identifier: BSD-3-Clause
// The conditions that keyspaces put on a reconfiguration of the cluster.
#pragma once

#include "runtime/replica/reconfiguration_planner.hpp"
#include "runtime/shards/membership_guard.hpp"

namespace quorate {

/// Combines group 0's current map and record with the node's latest beliefs, and answers the coordinator's questions.
/// Without keyspaces, there are no conditions.
class shard_conditions {
public:
  /// Either pointer may be null. The arguments must outlive the object.
  shard_conditions(shared_map map, const wire::Epoch& record, const shard_view* beliefs)
      : map_(std::move(map)), record_(record), beliefs_(beliefs) {}

  /// Refuses to confirm a node as a member while it is being removed.
  [[nodiscard]] status check_not_draining(const cluster_wish& request,
                                          const reconfiguration_plan& plan) const;
  /// Why the plan's next step must not give up a silent node's disk now.
  [[nodiscard]] std::optional<shard_obstacle> obstacle_to(const cluster_wish& request,
                                                          const reconfiguration_plan& plan) const;
  /// What an executed replacement still waits for; empty if it is complete, and for other requests.
  [[nodiscard]] std::string unfinished(const cluster_wish& request) const;

private:
  [[nodiscard]] bool has_keyspaces() const { return map_ && !map_->keyspaces().empty(); }
  [[nodiscard]] shard_view view() const;

  shared_map map_;
  const wire::Epoch& record_;
  const shard_view* beliefs_;
};

}  // namespace quorate
