// SPDX-License-Identifier: BSD-3-Clause
// Decides which backups are no longer needed, and removes them.
// Internal header: it may change in any release.
#pragma once

#include "runtime/backup/catalog.hpp"

#include <chrono>

namespace quorate::backups {

/// An incomplete backup that has not changed for this long is not running. It allows for clocks that differ.
inline constexpr std::chrono::seconds abandoned_after = std::chrono::hours{1};

struct retention {
  std::uint64_t keep = 1;         ///< complete backups; at least 1
  std::string cluster_id;         ///< the backups of other clusters stay
  std::string just_created = {};  ///< this backup stays, even if a wrong clock makes it look old
};

/// Returns the abandoned backups, and the cluster's that are older than the newest `keep` complete ones. Marks in `entries`
/// those that it finds damaged. Throws std::runtime_error.
/// Invariant: a finished backup is returned only after a newer one that stays has been read and found intact.
[[nodiscard]] std::vector<catalog_entry>
expired_backups(const target& place, std::vector<catalog_entry>& entries, const retention& rule);

/// Leaves files that no backup writes. If this is interrupted, the rest is an incomplete backup. Throws std::runtime_error.
void remove_backup(const target& place, const std::string& folder);

}  // namespace quorate::backups
