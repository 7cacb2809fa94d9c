// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/rocks_options.hpp"

#include "runtime/storage/hashed_memtable.hpp"
#include "runtime/storage/table_format.hpp"

#include <rocksdb/cache.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/table.h>

namespace quorate {

std::shared_ptr<rocksdb::Cache> make_block_cache(std::size_t bytes) {
  // Few threads read, and small shards would not hold the index of a large table.
  constexpr int shard_bits = 2;
  return rocksdb::NewLRUCache(bytes, shard_bits);
}

rocksdb::ColumnFamilyOptions state_family_options(std::size_t memtable_bytes, std::size_t cache_bytes,
                                                  std::uint64_t scale) {
  return state_family_options(memtable_bytes, make_block_cache(cache_bytes), scale);
}

rocksdb::ColumnFamilyOptions
state_family_options(std::size_t memtable_bytes, std::shared_ptr<rocksdb::Cache> cache, std::uint64_t scale) {
  rocksdb::BlockBasedTableOptions table;
  fix_disk_format(table);
  table.block_cache = std::move(cache);
  // Half as many blocks as by default, which makes compactions and scans cheaper. Most point reads hit the row cache.
  table.block_size = 8 * 1024;
  table.cache_index_and_filter_blocks = true;
  table.pin_l0_filter_and_index_blocks_in_cache = true;
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  // When indexes and filters outgrow the cache, a miss reads one block of them instead of a table's worth.
  table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
  table.partition_filters = true;
  rocksdb::ColumnFamilyOptions options;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  // The last level holds most of the data, whatever the store's size. See level_migration.hpp for other layouts.
  options.level_compaction_dynamic_level_bytes = true;
  // Level 0 and the first level in use below it are small, and are rewritten every few seconds under load. But a compressed
  // level can become that first one, and would then expand: a small disk has no room for that, and none has for the last level.
  const auto first = scale < store_scale_max ? rocksdb::kLZ4Compression : rocksdb::kNoCompression;
  options.compression_per_level = {rocksdb::kNoCompression, first, rocksdb::kLZ4Compression};
  options.compression = options.bottommost_compression = rocksdb::kLZ4Compression;
  // Compactions then move only references. The space_reclaimer collects the garbage.
  options.enable_blob_files = true;
  options.min_blob_size = blob_value_bytes_min;
  options.blob_file_size = scale / 16;
  options.memtable_factory = make_hashed_memtable_factory();
  options.write_buffer_size = memtable_bytes * scale / store_scale_max;
  options.max_write_buffer_number = memtables_max;
  options.target_file_size_base = scale / 32;
  options.max_bytes_for_level_base = scale / 4;
  options.max_compaction_bytes = scale / 8;
  return options;
}

}  // namespace quorate
