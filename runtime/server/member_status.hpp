// SPDX-License-Identifier: BSD-3-Clause
// What a node knows of another one, for its client ports.
// Internal header: it may change in any release.
#pragma once

#include "runtime/gateway/cluster_status.hpp"
#include "runtime/observe/status_board.hpp"
#include "runtime/spec/cluster_spec.hpp"

namespace quorate {

/// Combines a node's entry in the epoch with what `self` has heard of it, and with its configured addresses.
[[nodiscard]] node_status status_of_node(const wire::Member& record, bool votes,
                                         const status_board::contents& board, node_id self,
                                         const cluster_spec& spec);

}  // namespace quorate
