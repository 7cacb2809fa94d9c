// SPDX-License-Identifier: BSD-3-Clause
// Reads the snapshots of shards from a backup of the whole cluster, and classifies the errors of such reads.
#pragma once

#include "runtime/backup/backup_reader.hpp"
#include "runtime/cli/shard_replacer.hpp"

#include <stdexcept>

namespace quorate::cli {

using saved_keyspace = backups::cut_description::keyspace;

/// Returns the backup's shard that has the keys of one of `count` shards. \pre `count` descends from the backup's
[[nodiscard]] const backups::cut_description::position&
saved_ancestor(const saved_keyspace& saved, std::uint32_t shard, std::size_t count);

/// The result refers to `backup`. Reading it checks every row, and that the snapshot is the one in the manifest.
[[nodiscard]] shard_content content_in_backup(const backups::backup_reader& backup,
                                              const saved_keyspace& saved, std::uint32_t shard);
/// The same for one of `count` shards. \pre `count` descends from the backup's
[[nodiscard]] shard_content content_for_shard(const backups::backup_reader& backup,
                                              const saved_keyspace& saved, std::uint32_t shard,
                                              std::uint32_t count);

/// Copies the content into the file `name`. A failure to write it never makes `skips_shard` true.
void save_content(const shard_content& content, const backups::target& directory, const std::string& name);

[[nodiscard]] bool may_pass_by_itself(const std::runtime_error& error);
/// Whether a restore goes on without the shard whose file has failed so. If it does, this prints the error.
[[nodiscard]] bool skips_shard(const backups::backup_reader& backup, const std::string& keyspace,
                               const std::runtime_error& error);

}  // namespace quorate::cli
