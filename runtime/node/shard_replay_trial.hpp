// SPDX-License-Identifier: BSD-3-Clause
// Finds a shard that replays differently before the node changes anything.
#pragma once

#include "runtime/node/node_setup.hpp"

namespace quorate {

/// Replays, on a scratch state, the log of each of the node's shards whose machine has user code. Shards start
/// after group 0 and one by one, which is too late for this check: by then the cluster may have enabled the
/// features of the wrong program, and other shards may have executed commands with it.
/// Throws `replay_mismatch`. \pre group 0 has been replayed, and none of its roles runs
void try_shard_replays(const node_setup& node);

}  // namespace quorate
