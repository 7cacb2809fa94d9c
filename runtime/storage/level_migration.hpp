// SPDX-License-Identifier: BSD-3-Clause
// Moves tables out of levels that a store of its size does not need.
#pragma once

#include <rocksdb/metadata.h>

#include <optional>
#include <string>

namespace quorate {

/// The size of the level's tables that may have keys from `first` to `last`, inclusive.
[[nodiscard]] std::uint64_t overlapping_bytes(const rocksdb::LevelMetaData& level, const std::string& first,
                                              const std::string& last);

/// A compaction of one table into a deeper level.
struct level_move {
  std::string table;  ///< its name, for CompactFiles
  int to_level = 0;
  std::uint64_t input_bytes = 0;  ///< with the tables that it is merged with
};

/// With dynamic level sizes, RocksDB 7.8 fills the levels from the last one upwards, but never empties one that is in use.
/// A store that was written with fixed sizes, or that has shrunk, would keep levels that only add to each write and read.
/// Returns the next step that empties them, or nothing if there are none. `base_bytes` is `max_bytes_for_level_base`.
[[nodiscard]] std::optional<level_move> plan_level_move(const rocksdb::ColumnFamilyMetaData& files,
                                                        std::uint64_t base_bytes);

}  // namespace quorate
