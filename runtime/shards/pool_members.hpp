// SPDX-License-Identifier: BSD-3-Clause
// Which nodes run pools, according to group 0's record.
#pragma once

#include "runtime/shards/shard_view.hpp"

#include <algorithm>

namespace quorate {

/// A node that runs a pool has this and the pool's name among the protocols of its wire::Member. Earlier releases take such an
/// entry for neither a protocol nor a program feature (runtime/members/member_features.hpp).
inline constexpr std::string_view pool_entry_prefix = "+pool/";
/// A node also lists a pool under this prefix if its instances hold no lease.
inline constexpr std::string_view unleased_entry_prefix = "+unleased/";

/// Returns how long a node stays in the cluster after it was marked as draining. With pools that is at least a second, because a
/// node that has been removed cannot release its singletons' leases.
[[nodiscard]] inline duration removal_delay_in(const shard_view& view, duration configured) {
  for (const auto& [id, node] : nodes_in(*view.record))
    for (const auto& entry : node->protocols())
      if (entry.starts_with(pool_entry_prefix))
        return std::max<duration>(configured, std::chrono::seconds{1});
  return configured;
}

}  // namespace quorate
