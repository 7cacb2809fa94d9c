// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/rocks_options.hpp"

#include <rocksdb/cache.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/table.h>

namespace quorate {

rocksdb::ColumnFamilyOptions state_family_options(std::size_t memtable_bytes, std::size_t cache_bytes,
                                                  std::uint64_t scale) {
  return state_family_options(memtable_bytes, rocksdb::NewLRUCache(cache_bytes), scale);
}

rocksdb::ColumnFamilyOptions
state_family_options(std::size_t memtable_bytes, std::shared_ptr<rocksdb::Cache> cache, std::uint64_t scale) {
  rocksdb::BlockBasedTableOptions table;
  table.block_cache = std::move(cache);
  table.cache_index_and_filter_blocks = true;
  table.pin_l0_filter_and_index_blocks_in_cache = true;
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  rocksdb::ColumnFamilyOptions options;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  // From the first level on: commits share the disk with flushes.
  options.compression = rocksdb::kLZ4Compression;
  options.bottommost_compression = rocksdb::kLZ4Compression;
  options.write_buffer_size = memtable_bytes * scale / store_scale_max;
  options.max_write_buffer_number = 4;
  options.target_file_size_base = scale / 32;
  options.max_bytes_for_level_base = scale / 4;
  options.max_compaction_bytes = scale / 8;
  options.memtable_whole_key_filtering = true;
  options.memtable_prefix_bloom_size_ratio = 0.05;
  return options;
}

}  // namespace quorate
