// SPDX-License-Identifier: BSD-3-Clause
// Adds one backup to a target.
#pragma once

#include "runtime/backup/catalog.hpp"

#include <mutex>

namespace quorate::backups {

/// Writes a new folder, and touches no other. All functions throw std::runtime_error.
/// Durability: the manifest is written after all files are durable, so a folder with a manifest has all that it lists.
class backup_writer {
public:
  /// Writes nothing yet. \pre `place` outlives this object
  backup_writer(const target& place, cut_description cut, std::optional<backup_key> key);

  [[nodiscard]] const std::string& folder() const { return folder_; }
  /// Keeps `prune` away. Call it before the first file, and then every minute. Only the first call can fail.
  void mark_running();
  /// Thread-safe. \pre each path is created only once, because it determines the file's key
  [[nodiscard]] std::unique_ptr<file_writer> create(const std::string& path);
  /// \pre all files are committed
  [[nodiscard]] catalog_entry commit(const backup_origin& origin);

private:
  class recorded_file;

  const target& place_;
  std::optional<backup_key> key_;
  std::string folder_;
  bool is_marked_ = false;
  std::mutex mutex_;  ///< for `contents_.files`
  manifest contents_;
};

}  // namespace quorate::backups
