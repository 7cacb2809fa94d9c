// SPDX-License-Identifier: BSD-3-Clause
// How the shards of a keyspace descend from those that it had before a split.
#pragma once

#include "actors/ensure.hpp"

#include <bit>
#include <cstdint>

namespace quorate {

/// The feature level from which a keyspace can get more shards.
inline constexpr std::uint32_t shard_split_level = 8;

/// From this feature level on, a child keeps its own part of the key-value history, and erases the rest.
inline constexpr std::uint32_t divided_history_level = 9;

/// The number of a child's first epoch.
inline constexpr std::uint64_t first_epoch_of_child = 1;

/// Whether `shards` is `earlier` times 1, 2, 4, ... All keys of a shard then come from one earlier shard.
[[nodiscard]] constexpr bool descends_from(std::uint64_t shards, std::uint64_t earlier) {
  return earlier != 0 && shards % earlier == 0 && std::has_single_bit(shards / earlier);
}

/// The one of `earlier` shards that had the keys of this shard. \pre descends_from(shards, earlier)
[[nodiscard]] inline std::uint32_t ancestor_shard(std::uint32_t shard, std::uint32_t shards,
                                                  std::uint32_t earlier) {
  ENSURE(shard < shards && descends_from(shards, earlier), "a shard has no ancestor among so many shards");
  return shard / (shards / earlier);
}

}  // namespace quorate
