// SPDX-License-Identifier: BSD-3-Clause
// Divides `cluster.limits.store-memory` among memtables and caches.
#pragma once

#include <cstdint>

namespace quorate {

/// All in bytes.
struct memory_plan {
  std::uint64_t total = 0;
  std::uint64_t memtable = 0;      ///< each of group 0's
  std::uint64_t memtable_max = 0;  ///< the same in a large store
  std::uint64_t blocks = 0;        ///< of group 0
  std::uint64_t rows = 0;          ///< of all groups
  // A node with shards needs these in addition to `total`.
  std::uint64_t shard_memtables = 0;
  std::uint64_t shard_blocks = 0;

  /// `configured`: the total, or 0 for a share of the memory that the process may use.
  [[nodiscard]] static memory_plan of(std::uint64_t configured, std::uint64_t usable);
};

}  // namespace quorate
