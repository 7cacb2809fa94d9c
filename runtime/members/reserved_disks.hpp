// SPDX-License-Identifier: BSD-3-Clause
// Stands in for members that are absent when a restored etcd cluster bootstraps. See docs/internals/reconfiguration.md.
#pragma once

#include "actors/hash.hpp"
#include "actors/ids.hpp"
#include "runtime/members/feature_level.hpp"

#include <algorithm>

namespace quorate {

/// Whether a majority may bootstrap. Empty directories may not: they could be the lost disks of a cluster.
[[nodiscard]] inline bool allows_absence(const wire::Founding& list) {
  constexpr std::uint32_t reserved_disks_level = 7;
  return !list.snapshot().empty() && founding_level(list) >= reserved_disks_level;
}

/// The disk ID that an absent member takes when it arrives with the same snapshot.
[[nodiscard]] inline disk_id reserved_disk(std::string_view snapshot, std::string_view name) {
  return disk_id{hash_bytes(hash_bytes(1, snapshot), name) | 1};
}

[[nodiscard]] inline bool is_absent(const wire::Founding& list, const wire::Member& node) {
  return disk_id{node.disk()} == reserved_disk(list.snapshot(), node.name());
}

/// Orders competing lists. Those with fewer absent members rank higher.
[[nodiscard]] inline auto rank_of(const wire::Founding& list) {
  const auto is_present = [&](const wire::Member& node) { return !is_absent(list, node); };
  return std::pair{std::ranges::count_if(list.members(), is_present), list.SerializeAsString()};
}

}  // namespace quorate
