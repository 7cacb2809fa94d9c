// SPDX-License-Identifier: BSD-3-Clause
// Gives a restoring node the snapshot of group 0 from a backup of the whole cluster.
// Internal header: it may change in any release.
#pragma once

#include "actors/errors.hpp"

#include <filesystem>
#include <string>

namespace quorate::backups {

/// Whether `source` is a directory or an s3:// URL, rather than a snapshot file.
[[nodiscard]] bool is_backup_source(const std::string& source);

/// Verifies all files of the backup that `source` names, or of the newest one in it, and writes its snapshot of group 0 to
/// `to`, decrypted. `key_file` is empty for a backup without encryption. Blocks, and leaves no file after a failure.
/// Errors: bad_config.
[[nodiscard]] status fetch_cluster_snapshot(const std::string& source, const std::string& key_file,
                                            const std::filesystem::path& to);

}  // namespace quorate::backups
