// SPDX-License-Identifier: BSD-3-Clause
// Decides whether a store has the room to rewrite files that it shares with other stores.
#pragma once

#include <cstdint>
#include <optional>

namespace quorate {

/// All in bytes.
struct rewrite_facts {
  std::uint64_t free = 0;
  std::uint64_t reserve = 0;
  std::uint64_t headroom = 0;  ///< the node rejects writes this far above the reserve
  std::uint64_t shared = 0;    ///< of the store's files, which a rewrite does not free
  std::uint64_t links = 0;     ///< the most that one of those files has
  std::uint64_t growth = 0;    ///< the most that the rewrite adds to the store's own files
};

/// Returns the free space at which the rewrite must be cancelled, or nothing if it must not begin.
///
/// It never makes the node reject writes. If the node is that full already, it may use half of the reserve, but only to drop
/// so many rows that the files' space is regained once the other stores have done the same.
[[nodiscard]] constexpr std::optional<std::uint64_t> floor_of_rewrite(const rewrite_facts& facts) {
  // A full disk counts as such until a quarter more than the reserve is free.
  const auto keeps_writes = facts.reserve + facts.reserve / 4 + facts.headroom;
  if (facts.free >= keeps_writes + facts.growth)
    return keeps_writes;
  const auto by_all = facts.growth * facts.links;
  if (facts.free < keeps_writes && by_all <= facts.shared / 2 && by_all + facts.reserve / 2 <= facts.free)
    return facts.reserve / 2;
  return std::nullopt;
}

}  // namespace quorate
