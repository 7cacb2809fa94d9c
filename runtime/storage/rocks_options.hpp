// SPDX-License-Identifier: BSD-3-Clause
// The RocksDB options of the state store.
#pragma once

#include <rocksdb/db.h>

namespace quorate {

/// Memtables, files and levels have their full size with a disk reserve of this many bytes or more.
inline constexpr std::uint64_t store_scale_max = 1u << 30;
inline constexpr std::uint64_t store_scale_min = 32u << 20;
/// The one being written, and those waiting for their flush. Writes stop while all are full.
inline constexpr int memtables_max = 3;
/// Values of this size or more are kept in blob files.
inline constexpr std::uint64_t blob_value_bytes_min = 1024;

[[nodiscard]] std::shared_ptr<rocksdb::Cache> make_block_cache(std::size_t bytes);

/// A compaction needs space for its output before it frees its input. All sizes shrink in proportion to `scale`, the disk
/// reserve, so that one compaction fits into the second reserve. `memtable_bytes` is the size at `store_scale_max`.
[[nodiscard]] rocksdb::ColumnFamilyOptions state_family_options(std::size_t memtable_bytes,
                                                                std::size_t cache_bytes, std::uint64_t scale);
/// The same with a block cache that other databases may use too.
[[nodiscard]] rocksdb::ColumnFamilyOptions
state_family_options(std::size_t memtable_bytes, std::shared_ptr<rocksdb::Cache> cache, std::uint64_t scale);

}  // namespace quorate
