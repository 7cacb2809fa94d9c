// SPDX-License-Identifier: BSD-3-Clause
// Decides how many shards a restore gives a keyspace.
#pragma once

#include "runtime/cli/backup_manifest.hpp"
#include "runtime/cli/shard_replacer.hpp"

namespace quorate::cli {

/// The option --shards of a restore.
[[nodiscard]] parameter restored_shards_option();

/// Returns --shards, or else the number of the existing keyspace, or else the backup's. Throws std::runtime_error if the
/// backup cannot fill so many, or if the cluster's feature level or its room for replicas does not allow more shards.
[[nodiscard]] std::uint32_t restored_shard_count(const invocation& args, const shard_replacer& cluster,
                                                 const backup_manifest& backup);

}  // namespace quorate::cli
