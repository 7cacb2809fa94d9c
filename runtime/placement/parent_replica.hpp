// SPDX-License-Identifier: BSD-3-Clause
// Decides whether a node that has missed a split can still make the children from its replica of the parent.
#pragma once

#include "runtime/shards/shard_view.hpp"

namespace quorate {

/// Whether the child should stop waiting for its parent's seal and be copied instead: a reachable node has the child's state,
/// and no other holder of the parent can send the seal. A holder that has not reported yet counts as able to.
[[nodiscard]] bool must_copy_child(const shards::Shard& child, const shards::Shard& parent, node_id self,
                                   const wire::Epoch& cluster, const health_changed& peers);

}  // namespace quorate
