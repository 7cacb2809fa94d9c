// SPDX-License-Identifier: BSD-3-Clause
// What the shards' health means for a change of the cluster's nodes: whether it may begin, and when it is done.
#pragma once

#include "runtime/shards/shard_health.hpp"

#include <optional>
#include <set>
#include <string>

namespace quorate {

struct shard_obstacle {
  std::string why;       ///< names the shard, the cause and the remedy
  bool lasting = false;  ///< the return of other nodes would not remove it
};

/// Returns why the disks of `leaving` cannot be given up now: without them, no majority of some shard's members could
/// vote. Shards that have lost their majority for good are no obstacle.
[[nodiscard]] std::optional<shard_obstacle> majority_at_risk(const shard_view& view,
                                                             const std::set<node_id>& leaving);

enum class awaited_by : std::uint8_t {
  readiness,           ///< ignores the shards that the node cannot help
  replacement,         ///< also waits for shards whose majority may return
  forced_replacement,  ///< does not wait for those
};

struct awaited_replicas {
  std::size_t count = 0;
  std::string example = {};  ///< "shard 3 of users: copying"
  std::size_t stopped = 0;   ///< of `count`, those that need disk space or an operator, and not just time
};

/// Returns the replicas that `node` should hold and that do not serve yet, and those of an earlier disk of its name that
/// have not been rebuilt. \pre `node` is in the view's record
[[nodiscard]] awaited_replicas replicas_awaited(const shard_view& view, node_id node, awaited_by purpose);

/// Returns whether more than half of the reachable nodes that hold shards have a full disk, or a replica that does
/// not serve although its shard has a majority.
[[nodiscard]] bool most_holders_are_impaired(const shard_view& view);

}  // namespace quorate
