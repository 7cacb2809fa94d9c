// SPDX-License-Identifier: BSD-3-Clause
// How the files of a state in RocksDB stand.
#pragma once

#include <array>
#include <cstdint>

namespace quorate {

struct rocks_figures {
  std::uint64_t memtable_bytes = 0;
  std::uint64_t cache_bytes = 0;
  std::uint64_t to_compact_bytes = 0;
  std::array<std::uint64_t, 7> files{};  ///< by level
  bool held = false;                     ///< writes wait for compaction, or are slowed by it
  std::uint64_t row_cache_bytes = 0;     ///< of all stores that share its budget
  std::uint64_t row_cache_bytes_max = 0;
};

}  // namespace quorate
