// SPDX-License-Identifier: BSD-3-Clause
// Finds the backups in a target.
#pragma once

#include "runtime/backup/manifest.hpp"

#include <exception>

namespace quorate::backups {

enum class backup_state : std::uint8_t {
  complete,    ///< the manifest is intact, and all its files exist with their sizes
  incomplete,  ///< it is being written or removed, or that was interrupted
  damaged,
  partial,    ///< like a complete one, but its cut has gaps
  unreadable  ///< the target refuses to return it, as from an archive class
};

/// Stands for the lineage of a backup whose manifest has none, and whose snapshot cannot be opened.
inline constexpr const char* unknown_lineage = "unknown";

struct catalog_entry {
  std::string name;
  std::string folder;  ///< empty if the target is this backup itself
  std::string location;
  backup_state state = backup_state::damaged;
  std::string damage;
  std::optional<manifest> contents;    ///< not authenticated
  std::int64_t modified_s = 0;         ///< of its newest file, since 1970
  std::exception_ptr read_error = {};  ///< set if it is unreadable
  bool is_adopted = true;              ///< its lineage; see `adopt_lineage`

  /// Whether the operator has named this very backup, and so settles for what is intact in it.
  [[nodiscard]] bool is_named() const { return folder.empty(); }
  /// \pre the entry has contents
  [[nodiscard]] std::string lineage_id() const {
    return contents->lineage ? contents->lineage->id : unknown_lineage;
  }
};

/// "20260131T120000Z-1a2b3c4d". Folders with other names are not part of a catalog.
[[nodiscard]] std::string new_backup_name(std::uint64_t taken_ms);
/// Whether this is such a name, followed by "/".
[[nodiscard]] bool is_backup_folder(std::string_view folder);

/// Whether the target is one backup instead of a place for many. This and the following throw std::runtime_error.
[[nodiscard]] bool is_single_backup(const target& place);

/// Returns the backups, the oldest first. Those of one cluster are ordered by lineage and log index, whatever their times.
/// If a manifest has no lineage, it is read from the snapshot, which needs `key` if that is encrypted.
[[nodiscard]] std::vector<catalog_entry> read_catalog(const target& place,
                                                      const std::optional<backup_key>& key = {});
/// The same without incomplete ones. Throws if none is left.
[[nodiscard]] std::vector<catalog_entry> finished_backups(const target& place,
                                                          const std::optional<backup_key>& key = {});
/// Returns the last of these even if it is damaged, since only the operator may settle for older data. Throws if they are of
/// several clusters or of forked lineages.
[[nodiscard]] catalog_entry newest_among(const target& place, const std::vector<catalog_entry>& entries);
/// The same for a restore, which takes a backup with gaps only if `place` is that backup itself.
[[nodiscard]] catalog_entry newest_backup(const target& place, const std::optional<backup_key>& key = {});

/// A copy for a rehearsal may write to production's target. So the backups of a restored cluster succeed those of its source only once a
/// person has said so, which this records in the target.
void adopt_lineage(const target& place, const std::string& lineage_id);
[[nodiscard]] bool is_adopted(const target& place, const std::string& lineage_id);
/// Whether a new backup of this origin needs that. `entries` is the target's catalog.
[[nodiscard]] bool awaits_adoption(const std::vector<catalog_entry>& entries, const backup_origin& origin);

/// The newest backup of each of the cluster's lineages, ancestors first. `entries` is a catalog.
[[nodiscard]] std::vector<catalog_entry> lineage_tips(const std::vector<catalog_entry>& entries,
                                                      const std::string& cluster_id);
/// False only if each lineage began from the one before it, at or after that one's newest backup, and is adopted.
[[nodiscard]] bool have_forked(const std::vector<catalog_entry>& tips);
/// "ID (newest backup NAME), ...".
[[nodiscard]] std::string lineages_text(const std::vector<catalog_entry>& tips);
/// Whether both the log index and the clock say so. Without a lineage, neither is enough alone.
[[nodiscard]] bool is_older_by_index_and_time(const catalog_entry& one, const catalog_entry& other);

/// Runs `read`, and marks the entry as damaged or unreadable if that fails. Throws only if the whole target fails.
void examine_backup(const target& place, catalog_entry& entry, const std::function<void()>& read);

/// The names of the backups' clusters by their IDs.
[[nodiscard]] std::map<std::string, std::string> clusters_in(const std::vector<catalog_entry>& entries);

/// Throws `damaged_backup` unless the manifest's files are among `present`, with their sizes.
void check_files_present(const manifest& contents, const std::vector<listed_file>& present,
                         const std::string& location);

}  // namespace quorate::backups
