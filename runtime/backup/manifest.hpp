// SPDX-License-Identifier: BSD-3-Clause
// The description of one backup of a whole cluster, and the names of its files.
#pragma once

#include "runtime/backup/encryption.hpp"
#include "runtime/backup/lineage.hpp"

#include <map>

namespace quorate::backups {

inline constexpr const char* manifest_file = "manifest.json";
inline constexpr const char* cluster_file = "cluster.snapshot";
/// Marks the folder of a backup that is being written or removed. A running backup rewrites it every minute.
inline constexpr const char* incomplete_file = "incomplete";

/// "keyspaces/NAME/".
[[nodiscard]] std::string keyspace_folder(const std::string& keyspace);
/// "shard-N.snapshot".
[[nodiscard]] std::string shard_file(std::size_t shard);
/// Whether a backup writes such a path in its folder.
[[nodiscard]] bool is_backup_file(std::string_view path);

/// The state of all groups at one moment.
struct cut_description {
  struct position {
    std::uint32_t group = 0;
    std::uint64_t index = 0;
    std::string missing = {};     ///< why the shard was not saved; empty if it was
    bool is_gap = false;          ///< it is missing, and may have had acknowledged writes
    bool awaits_restore = false;  ///< it is missing, because its restore is unfinished
    /// Not 0: a split was under way, and the snapshot is of this group, shard i / 2 of half as many. So is `index`.
    std::uint32_t parent = 0;
  };
  struct keyspace {
    std::string name;
    std::string id;
    std::string machine;
    std::uint32_t replicas = 0;
    std::vector<position> shards = {};

    /// The number in the name of the shard's file. Two shards with one parent share the file of the first.
    [[nodiscard]] std::uint32_t file_of(std::uint32_t shard) const;
  };

  std::uint64_t id = 0;
  std::string cluster;
  std::uint64_t taken_ms = 0;          ///< since 1970
  std::optional<std::uint64_t> index;  ///< of group 0; unset in the cut of one keyspace
  std::vector<keyspace> keyspaces;

  /// "KEYSPACE/SHARD" for each gap.
  [[nodiscard]] std::vector<std::string> gaps() const;

  /// Reads the response to POST /cuts. Throws std::runtime_error.
  [[nodiscard]] static cut_description parse(const std::string& text);
};

struct manifest {
  /// As it is stored, so that it can be checked without the key.
  struct file {
    std::uint64_t bytes = 0;
    std::string sha256;
  };

  std::string name;
  std::string cluster_id;                 ///< survives restores, and differs between clusters of one name
  std::optional<lineage_record> lineage;  ///< older programs do not write it
  bool awaits_adoption = false;           ///< see `adopt_lineage`
  cut_description cut;
  std::map<std::string, file> files;  ///< by `stored_path`
  std::string key_id;                 ///< empty without encryption, like the next two
  std::string salt;
  std::string signature;
  std::string checksum;  ///< of all fields but `signature`; both are set by `parse`

  /// Throws `damaged_backup`, which names `location` and the place or field.
  [[nodiscard]] static manifest parse(const std::string& text, const std::string& location);
  [[nodiscard]] std::string text(const std::optional<backup_key>& key) const;
  /// Throws std::runtime_error unless the manifest was written with exactly this key, or both have none.
  void authenticate(const std::optional<backup_key>& key, const std::string& location) const;

  [[nodiscard]] std::string stored_path(const std::string& path) const {
    return key_id.empty() ? path : path + ".enc";
  }
  [[nodiscard]] std::string file_key(const backup_key& key, const std::string& path) const {
    return key.derive("file " + salt + " " + path);
  }
  [[nodiscard]] std::uint64_t bytes() const;
  /// The paths of all saved snapshots, that of group 0 first.
  [[nodiscard]] std::vector<std::string> snapshots() const;
};

}  // namespace quorate::backups
