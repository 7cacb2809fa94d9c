// SPDX-License-Identifier: BSD-3-Clause
// Sizes a store's memtables and upper levels by the size of its tables.
#pragma once

#include "runtime/storage/rocks_database.hpp"

namespace quorate {

/// Compacting level 0 rewrites the level below it, however few changes it brings. With fixed sizes, a write to a random key
/// would therefore cost ever more as the store grows. So a larger store collects more changes first.
/// So does a store that fits into one memtable, where later changes replace earlier ones.
struct tree_shape {
  std::uint64_t memtable_bytes = 0;
  std::uint64_t level_base_bytes = 0;  ///< also the most that level 0 holds
  int level_0_files = 4;               ///< that start a compaction; a scan seeks in each of them

  bool operator==(const tree_shape&) const = default;
  /// This shape, grown in steps for `table_bytes`. It stays as it is unless `spare_bytes` of disk hold the larger compactions.
  [[nodiscard]] tree_shape grown_for(std::uint64_t table_bytes, std::uint64_t memtable_bytes_max,
                                     std::uint64_t spare_bytes) const;
};

/// Keeps a database's options at the shape for its size.
class tree_tuner {
public:
  /// `database` outlives it.
  tree_tuner(const rocks_database& database, std::uint64_t memtable_bytes_max);

  /// Call periodically. Returns the shape in use. `spare_bytes`: see tree_shape::grown_for.
  [[nodiscard]] const tree_shape& adjust(std::uint64_t spare_bytes);

private:
  const rocks_database& database_;
  const std::uint64_t memtable_bytes_max_;
  const tree_shape least_;
  tree_shape current_ = least_;
};

}  // namespace quorate
