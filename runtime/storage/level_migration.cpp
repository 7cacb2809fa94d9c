// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/level_migration.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// RocksDB's default for `max_bytes_for_level_multiplier`.
constexpr std::uint64_t level_size_ratio = 10;

}  // namespace

std::uint64_t overlapping_bytes(const rocksdb::LevelMetaData& level, const std::string& first,
                                const std::string& last) {
  std::uint64_t bytes = 0;
  for (const auto& table : level.files)
    if (table.smallestkey <= last && first <= table.largestkey)
      bytes += table.size;
  return bytes;
}

std::optional<level_move> plan_level_move(const rocksdb::ColumnFamilyMetaData& files,
                                          std::uint64_t base_bytes) {
  const auto& levels = files.levels;
  if (levels.size() < 2)
    return std::nullopt;
  std::uint64_t total = 0;
  for (std::size_t i = 1; i < levels.size(); ++i)
    total += levels[i].size;
  // Twice the size, so that a level that RocksDB has just begun to use is left alone.
  const auto last = levels.size() - 1;
  auto first_needed = last;
  for (auto bytes = 2 * total; first_needed > 1 && bytes > base_bytes; bytes /= level_size_ratio)
    --first_needed;

  // The deepest first, so that no table lies between the one that moves and the levels that stay.
  auto from = first_needed - 1;
  while (from > 0 && levels[from].files.empty())
    --from;
  if (from == 0)
    return std::nullopt;
  const auto table = std::ranges::find(levels[from].files, false, &rocksdb::SstFileMetaData::being_compacted);
  const auto& moved = table != levels[from].files.end() ? *table : levels[from].files.front();
  const auto overlap = [&](std::size_t level) {
    return overlapping_bytes(levels[level], moved.smallestkey, moved.largestkey);
  };
  auto to = first_needed;
  while (to < last && overlap(to) == 0)
    ++to;
  return level_move{moved.name, static_cast<int>(to), moved.size + overlap(to)};
}

}  // namespace quorate
