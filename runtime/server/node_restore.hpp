// SPDX-License-Identifier: BSD-3-Clause
// Restores a starting node from any kind of backup.
#pragma once

#include "runtime/recovery/backup.hpp"
#include "runtime/server/node_boot.hpp"

namespace quorate {

/// Makes an empty node the only member of a cluster with the state in `source`: a snapshot file, a target of
/// `quorate backup`, or a file of `other_format`. It starts over after an interrupted restore; see also
/// `erase_unfinished_restore`.
///
/// Both functions may be null, and run on the caller's thread. `progress` gets a line for people. `before_commit` is called
/// once, when all rows are stored and verified. If it fails, the directory becomes empty again, and its failure is returned.
/// Other errors: bad_config, disk_full, io_failed if another start may succeed, shutting_down if `hooks.wait` says so.
[[nodiscard]] status restore_from(const std::string& source, const booted_node& node,
                                  const running_node_setup& setup, const known_names& known,
                                  const node_hooks& hooks,
                                  const std::function<void(const std::string&)>& progress,
                                  const std::function<status()>& before_commit,
                                  const backup_format* other_format = nullptr);

/// Fails with bad_config if `source` is a URL that no restore can use.
[[nodiscard]] status check_restore_syntax(const std::string& source);
/// Fails with bad_config if a local `source`, the settings for S3 or the key file are missing or invalid. Sends no request.
[[nodiscard]] status check_restore_access(const std::string& source, const std::string& key_file);

}  // namespace quorate
