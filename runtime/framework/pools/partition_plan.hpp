// SPDX-License-Identifier: BSD-3-Clause
// Decides which partitions of virtual actors a node takes, so that they spread evenly and few move.
#pragma once

#include "actors/ids.hpp"

#include <optional>
#include <span>
#include <vector>

namespace quorate {

/// A partition's lease, as this node has last seen it.
struct seen_partition {
  node_id holder;  ///< none if the lease is free
  node_id wanted_by;
  node_id last_holder;
  duration free_for{};
  bool is_available = true;  ///< this node has not just released it, or asked for it
};

struct partition_plan {
  std::vector<std::size_t> acquired;
  std::optional<std::size_t> wanted;  ///< its holder is to hand it over
};

/// A node takes free partitions up to its share, and any that the others leave. Once none is free, it asks for one of a node that
/// has at least two more. Only a node that could run a partition asks, so a wrong list of `others` moves none.
[[nodiscard]] partition_plan plan_partitions(std::span<const seen_partition> partitions, node_id self,
                                             std::vector<node_id> others);

}  // namespace quorate
