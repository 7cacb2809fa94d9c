// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/tree_shape.hpp"

#include <algorithm>
#include <bit>

namespace quorate {

namespace {

tree_shape shape_of(const rocks_database& database) {
  const auto options = database.db().GetOptions(database.family(0));
  return {options.write_buffer_size, options.max_bytes_for_level_base,
          options.level0_file_num_compaction_trigger};
}

}  // namespace

tree_shape tree_shape::grown_for(std::uint64_t table_bytes, std::uint64_t memtable_bytes_max,
                                 std::uint64_t spare_bytes) const {
  constexpr std::uint64_t level_0_files_max = 12;
  constexpr std::uint64_t memtables_per_store = 8;
  constexpr std::uint64_t ample_spare_bytes = std::uint64_t{8} << 30;
  const auto size = std::bit_floor(table_bytes);
  // Each flush of a small store holds most of its keys, however long it has collected changes.
  const auto is_small = table_bytes < memtable_bytes_max;
  const auto memtable_bytes_wanted =
      is_small && spare_bytes >= ample_spare_bytes ? memtable_bytes_max : size / memtables_per_store;
  auto grown = *this;
  grown.level_0_files =
      std::max(level_0_files, static_cast<int>(std::min(4 * (size / memtable_bytes), level_0_files_max)));
  // Doubling keeps the flushes of different nodes staggered.
  while (2 * grown.memtable_bytes <= std::min(memtable_bytes_wanted, memtable_bytes_max))
    grown.memtable_bytes *= 2;
  grown.level_base_bytes = std::max(level_base_bytes, std::bit_ceil(grown.memtable_bytes) * 4);
  return spare_bytes / 4 >= grown.level_base_bytes + level_0_files_max * grown.memtable_bytes ? grown : *this;
}

tree_tuner::tree_tuner(const rocks_database& database, std::uint64_t memtable_bytes_max)
    : database_(database), memtable_bytes_max_(memtable_bytes_max), least_(shape_of(database)) {}

const tree_shape& tree_tuner::adjust(std::uint64_t spare_bytes) {
  const auto wanted = least_.grown_for(database_.property(rocksdb::DB::Properties::kLiveSstFilesSize),
                                       memtable_bytes_max_, spare_bytes);
  if (wanted == current_)
    return current_;
  const rocksdb::ColumnFamilyOptions usual;
  const auto more = wanted.level_0_files - least_.level_0_files;
  const auto s = database_.db().SetOptions(
      database_.family(0),
      {{"write_buffer_size", std::to_string(wanted.memtable_bytes)},
       {"max_bytes_for_level_base", std::to_string(wanted.level_base_bytes)},
       {"level0_file_num_compaction_trigger", std::to_string(wanted.level_0_files)},
       {"level0_slowdown_writes_trigger", std::to_string(usual.level0_slowdown_writes_trigger + more)},
       {"level0_stop_writes_trigger", std::to_string(usual.level0_stop_writes_trigger + more)}});
  if (s.ok())
    current_ = wanted;
  return current_;
}

}  // namespace quorate
