// SPDX-License-Identifier: BSD-3-Clause
// The directory of a keyspace's backup: its manifest and its lock.
#pragma once

#include "runtime/backup/manifest.hpp"
#include "runtime/cli/descriptors.hpp"

#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

namespace quorate::cli {

/// A keyspace's identity as GET /keyspaces shows it.
[[nodiscard]] std::string keyspace_id_text(std::uint64_t id);

/// The index of a backup. It is written last, so it always lists complete files. All functions throw std::runtime_error.
struct backup_manifest {
  struct shard {
    std::string file;         ///< empty if the shard could not be saved
    std::uint32_t group = 0;  ///< 0 if unknown, and `index` is then too
    std::uint64_t index = 0;
    std::uint32_t parent = 0;  ///< see backups::cut_description::position; the sibling may list the same file
    /// How many of the backup's shards descend from `parent`: over 2 if it is an earlier ancestor.
    std::uint32_t descendants = 2;

    /// How many of the backup's shards have their keys in the file.
    [[nodiscard]] std::uint32_t shards_in_file() const { return parent != 0 ? descendants : 1; }
  };

  std::string keyspace;
  std::string id;  ///< of the keyspace; empty in a backup made before version 0.3.0
  std::string machine;
  std::uint32_t replicas = 0;
  std::vector<shard> shards = {};

  /// Lists the files as a backup of the whole cluster names them.
  [[nodiscard]] static backup_manifest of(const backups::cut_description::keyspace& saved);
  [[nodiscard]] static bool exists_in(const std::filesystem::path& directory);
  [[nodiscard]] static backup_manifest read(const std::filesystem::path& directory);
  [[nodiscard]] std::string text() const;
  void write(const std::filesystem::path& directory) const;
  /// Makes the new directory `to` a second complete backup, with hard links where possible.
  void copy(const std::filesystem::path& directory, const std::filesystem::path& to) const;

  /// Whether this is a backup of the keyspace with these properties, or of the one from which that was restored. Without
  /// identities, the name decides.
  [[nodiscard]] bool is_of(const std::string& name, const std::string& keyspace_id,
                           const std::string& restored_from) const;

  /// These two do not throw.
  void remove_files(const std::filesystem::path& directory) const;
  /// Removes the files that interrupted backups have left. \pre the directory is locked for writing
  void remove_unlisted_files(const std::filesystem::path& directory) const;
};

/// Keeps other backups out of a directory, and with `writes` also restores.
class backup_lock {
public:
  /// Throws std::runtime_error if the directory is in use or cannot be opened.
  backup_lock(const std::filesystem::path& directory, bool writes);

  /// False on a file system that has no locks.
  [[nodiscard]] bool is_held() const { return held_; }

private:
  owned_descriptor directory_;
  bool held_ = false;
};

}  // namespace quorate::cli
