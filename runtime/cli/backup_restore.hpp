// SPDX-License-Identifier: BSD-3-Clause
// Restores keyspaces from a backup of the whole cluster.
#pragma once

#include "runtime/backup/encryption.hpp"
#include "runtime/cli/command.hpp"

namespace quorate::cli {

/// Gives a cluster whose group 0 was restored the shards of the same backup. Both return the exit code, or throw.
/// Invariant: a shard that has served since that restore is never replaced.
[[nodiscard]] int restore_all_keyspaces(const invocation& args, const backups::target& place,
                                        const std::optional<backups::backup_key>& key);

/// Restores --keyspace into any cluster, as `keyspace restore` does.
[[nodiscard]] int restore_one_keyspace(const invocation& args, const backups::target& place,
                                       const std::optional<backups::backup_key>& key);

}  // namespace quorate::cli
