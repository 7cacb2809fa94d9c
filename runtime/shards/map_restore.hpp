// SPDX-License-Identifier: BSD-3-Clause
// The change of the shard map that restores a shard from a backup.
#pragma once

#include "runtime/shards/map_editor.hpp"

namespace quorate {

/// Fails with keyspace_exists if the keyspace differs from the backup's or is being dropped, and with
/// precondition_failed if the shard has a majority. `backup` has the name, the number of shards and the
/// machine. \pre shard < backup.shards()
[[nodiscard]] status check_restorable(const shard_map& map, const wire::Epoch& record,
                                      const shards::Keyspace& backup, std::uint32_t shard);

/// The feature level from which the node that prepares a restore judges whether the shard serves.
inline constexpr std::uint32_t judged_restore_level = 6;

/// The same check, but `serves` says whether the shard must stay.
[[nodiscard]] status check_restorable(const shard_map& map, const shards::Keyspace& backup,
                                      std::uint32_t shard, bool serves);

/// Gives the shard a new group, whose first epoch has only the node with the uploaded snapshot. A keyspace
/// that does not exist is created, with all its other shards lost. An unsealed parent of the shard becomes lost for good,
/// with its other child, and is set aside once that is restored too.
[[nodiscard]] status restore_shard(map_editor& editor, const shards::Command::Restore& command);

}  // namespace quorate
