// SPDX-License-Identifier: BSD-3-Clause
// Decides which backups are no longer needed, and removes them.
#pragma once

#include "runtime/backup/catalog.hpp"

#include <chrono>

namespace quorate::backups {

/// An incomplete backup that has not changed for this long is not running. It allows for clocks that differ.
inline constexpr std::chrono::seconds abandoned_after = std::chrono::hours{1};

struct retention {
  std::uint64_t keep =
      1;  ///< complete backups; 0 gives up the lineage in favour of another one of its cluster
  std::string cluster_id;
  /// The backups of other lineages stay, even of ancestors: a restored cluster cannot know whether the original still runs.
  std::string lineage_id;
  std::uint64_t index_max = UINT64_MAX;  ///< backups beyond this log index neither count nor expire
};

/// Returns the abandoned backups, and the lineage's that are older than its newest `keep` complete ones. `entries` is a
/// catalog, in which this marks those that it finds damaged. Throws std::runtime_error.
/// A partial backup counts only against older ones that have its gaps too.
/// Invariant: a finished backup is returned only after one that stays in its place has been read and found intact.
[[nodiscard]] std::vector<catalog_entry>
expired_backups(const target& place, std::vector<catalog_entry>& entries, const retention& rule);

/// Leaves files that no backup writes. If this is interrupted, the rest is an incomplete backup. Throws std::runtime_error.
void remove_backup(const target& place, const std::string& folder);

struct removal {
  std::vector<catalog_entry> removed;
  std::vector<std::string> errors;  ///< one for each backup that is left
  bool has_failed = false;  ///< false if all errors are refusals by a store, as in a write-once bucket
};

/// Goes on after a backup that cannot be removed. Throws std::runtime_error if the whole target fails.
[[nodiscard]] removal remove_expired(const target& place, const std::vector<catalog_entry>& expired);

}  // namespace quorate::backups
