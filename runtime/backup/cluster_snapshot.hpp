// SPDX-License-Identifier: BSD-3-Clause
// Gives a restoring node the snapshot of group 0.
#pragma once

#include "actors/errors.hpp"
#include "runtime/backup/target.hpp"

namespace quorate::backups {

struct snapshot_reading {
  std::string source;    ///< a snapshot file, a backup, or a target whose newest backup is meant
  std::string key_file;  ///< empty for a backup without encryption
  target_options options = {};
  /// Both are required. `progress` is called for each piece.
  std::function<void(const std::string&)> progress = {};
  std::function<void(const std::string&)> warn = {};
};

/// Passes the decrypted snapshot of group 0 to `sink`, and verifies the other snapshots of a backup that is not named. Reads each file once.
/// The bytes are known to be intact only after a success.
/// Errors: bad_config, io_failed if another attempt may succeed, and those of `sink`.
[[nodiscard]] status read_cluster_snapshot(const snapshot_reading& reading,
                                           const std::function<status(std::string_view)>& sink);

}  // namespace quorate::backups
