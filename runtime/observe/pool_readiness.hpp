// SPDX-License-Identifier: BSD-3-Clause
// Decides whether a rollout may go on from a node with pools.
#pragma once

#include "runtime/messages/health_check.hpp"
#include "runtime/messages/pool_figures.hpp"

namespace quorate {

/// Fails while a pool has had no instance on this node, so that no other node is stopped before. A pool that fails to start and
/// runs nowhere is only a warning, or its fix could not be rolled out. The texts name no pool, since anybody may read them.
[[nodiscard]] health_check pool_readiness(const pool_figures& pools);

}  // namespace quorate
