// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/store_resources.hpp"

#include "runtime/storage/rocks_options.hpp"

#include <rocksdb/cache.h>
#include <rocksdb/write_buffer_manager.h>
// Since RocksDB 8.0, cache.h only declares the class.
#if __has_include(<rocksdb/advanced_cache.h>)
#include <rocksdb/advanced_cache.h>
#endif

#include <algorithm>

namespace quorate {

namespace {

constexpr std::uint64_t files_per_store_max = 1'024;
constexpr std::size_t arena_block_bytes_max = 64u << 10;

}  // namespace

store_resources::store_resources(std::uint64_t scale, std::uint64_t files_per_store, std::size_t blocks,
                                 std::size_t memtables)
    : cache_(make_block_cache(blocks)),
      write_buffers_(std::make_shared<rocksdb::WriteBufferManager>(memtables * scale / store_scale_max)),
      open_files_(static_cast<int>(std::clamp(files_per_store, files_per_store_min, files_per_store_max))) {}

void store_resources::apply_to(rocksdb::DBOptions& options, rocksdb::ColumnFamilyOptions& family) const {
  options.write_buffer_manager = write_buffers_;
  options.max_open_files = open_files_;
  // Each part of the table cache holds at least one file, so the default of 64 parts would exceed the limit.
  options.table_cache_numshardbits = 0;
  // The default reserves 4 MiB of disk for each manifest.
  options.manifest_preallocation_size = 64u << 10;
  // Every four flushes rewrite the first level below level 0, so it keeps its proportion to the memtable.
  family.max_bytes_for_level_base =
      std::min<std::uint64_t>(family.max_bytes_for_level_base, 8 * family.write_buffer_size);
  family.arena_block_size = std::min(arena_block_bytes_max, family.write_buffer_size / 16);
}

std::uint64_t store_resources::cache_usage() const {
  return cache_->GetUsage();
}

std::uint64_t store_resources::memtable_usage() const {
  return write_buffers_->memory_usage();
}

}  // namespace quorate
