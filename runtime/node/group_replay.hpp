// SPDX-License-Identifier: BSD-3-Clause
// Builds a shard's group from its row, and replays a group's log without running its roles.
#pragma once

#include "runtime/messages/local_messages.hpp"
#include "runtime/node/group.hpp"

namespace quorate {

/// The setup of the group that `shard.row` describes.
[[nodiscard]] group_setup shard_group_setup(group_setup::shard_parts shard);

/// Applies the journal's log to the group's store, and returns the replica's position, epoch and quarantine. It goes
/// through `group`, because a replica with other limits would compute another state. Throws `replay_mismatch`.
/// With `backlog`, it also executes the batches in that journal that the node had not reached.
replica_stats replay_group(const node_setup& node, group_setup setup, const journal* backlog = nullptr);

}  // namespace quorate
