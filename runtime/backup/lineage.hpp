// SPDX-License-Identifier: BSD-3-Clause
// Identifies the cluster and the history that a backup belongs to.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace quorate::wire {
class Founding;
}

namespace quorate::backups {

/// One unbroken log of group 0. Each restore and each forced recovery begins a new lineage.
struct lineage_record {
  std::string id;                   ///< as in GET /cluster; all zeros for a cluster's first lineage
  std::uint32_t recoveries = 0;     ///< the number of its ancestors
  std::uint64_t from_index = 0;     ///< where it left its parent's log
  std::uint64_t sessions_from = 0;  ///< see wire::Epoch

  /// Whether this lineage was restored or recovered directly from `parent`.
  [[nodiscard]] bool is_child_of(const lineage_record& parent) const;
  /// False for a forced recovery, which only the cluster's own disk can begin.
  [[nodiscard]] bool began_with_restore() const;
};

struct backup_origin {
  std::string cluster_id;
  lineage_record lineage;
  bool awaits_adoption = false;  ///< by the target that gets the backup

  /// Reads the first bytes of a snapshot of group 0. Throws `damaged_backup` if they have no intact header.
  [[nodiscard]] static backup_origin of_snapshot(std::string_view beginning, const std::string& backup_name);
};

/// Survives restores, and differs between clusters of one name.
[[nodiscard]] std::string cluster_id_of(const wire::Founding& founding);

}  // namespace quorate::backups
