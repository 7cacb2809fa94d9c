// SPDX-License-Identifier: BSD-3-Clause
// Reads, checks and decrypts the files of one backup.
#pragma once

#include "runtime/backup/catalog.hpp"

#include <filesystem>

namespace quorate::backups {

/// Compares all files with their checksums, which needs no key. Throws `damaged_backup`. \pre the entry has contents
void verify_checksums(const target& place, const catalog_entry& entry);

/// All functions throw std::runtime_error. A path is one of the manifest's, without ".enc".
class backup_reader {
public:
  /// Fails if the manifest is damaged or the key is not the backup's. \pre `place` outlives this object
  backup_reader(const target& place, catalog_entry entry, std::optional<backup_key> key);

  [[nodiscard]] const manifest& contents() const { return *entry_.contents; }
  [[nodiscard]] const std::string& location() const { return entry_.location; }
  [[nodiscard]] bool is_named() const { return entry_.is_named(); }

  /// The file is known to be intact only when this returns.
  void read(const std::string& path, const byte_sink& sink) const;

private:
  const target& place_;
  catalog_entry entry_;
  std::optional<backup_key> key_;
};

}  // namespace quorate::backups
