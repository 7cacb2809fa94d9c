// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/flush_costs.hpp"

#include "runtime/storage/rocks_options.hpp"

#include <rocksdb/db.h>

namespace quorate {

namespace {

constexpr std::uint64_t level_0_files_costly = 2;
/// Beyond the number at which compaction begins. Writes are slowed down at 16.
constexpr std::uint64_t level_0_files_backlog = 4;
/// With 256 stores, smaller memtables together take at most a quarter of a shared budget.
constexpr std::uint64_t negligible_memtable_share = 1'024;

}  // namespace

void flush_costs::count_files(rocksdb::DB& database) {
  if (std::string files; database.GetProperty(rocksdb::DB::Properties::kNumFilesAtLevelPrefix + "0", &files))
    level_0_files_ = std::strtoull(files.c_str(), nullptr, 10);
  if (std::uint64_t sealed = 0;
      database.GetIntProperty(rocksdb::DB::Properties::kNumImmutableMemTable, &sealed))
    sealed_ = sealed;
}

bool flush_costs::may_stall() const {
  return slowed_ || sealed_ >= memtables_max - 1;
}

flush_advice flush_costs::advice() const {
  const auto files = level_0_files_.load();
  if (files >= level_0_trigger_ + level_0_files_backlog)
    return flush_advice::backlog;
  // RocksDB flushes only the database that is being written when the budget runs out, so idle ones must make room.
  if (shared_ && shared_->memory_usage() > shared_->buffer_size() / 2 &&
      unflushed_bytes_ > shared_->buffer_size() / negligible_memtable_share)
    return flush_advice::wanted;
  return files >= level_0_files_costly ? flush_advice::costly : flush_advice::cheap;
}

}  // namespace quorate
