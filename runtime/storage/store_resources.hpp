// SPDX-License-Identifier: BSD-3-Clause
// The memory, files and threads that the stores of a node's shards share.
#pragma once

#include "runtime/storage/job_thread.hpp"

#include <rocksdb/db.h>

#include <atomic>

namespace quorate {

/// Budgets that do not grow with the number of stores. RocksDB's flush and compaction threads are shared in any case.
class store_resources {
public:
  static constexpr std::size_t cache_bytes = 64u << 20;
  /// Of all memtables together, and of one, at `store_scale_max`.
  static constexpr std::size_t write_buffer_bytes = 128u << 20;
  static constexpr std::size_t memtable_bytes = 8u << 20;
  /// RocksDB's lower limit for `max_open_files`, which includes 10 files other than tables.
  static constexpr std::uint64_t files_per_store_min = 20;

  /// `scale`: see state_family_options. `files_per_store` is raised to the minimum.
  store_resources(std::uint64_t scale, std::uint64_t files_per_store, std::size_t blocks = cache_bytes,
                  std::size_t memtables = write_buffer_bytes);

  [[nodiscard]] const std::shared_ptr<rocksdb::Cache>& cache() const { return cache_; }
  [[nodiscard]] const std::shared_ptr<job_thread>& reclaim_thread() const { return reclaim_thread_; }
  [[nodiscard]] const std::shared_ptr<job_thread>& scrub_thread() const { return scrub_thread_; }
  /// The size of all stores together, which their owner keeps up to date.
  [[nodiscard]] const std::shared_ptr<std::atomic<std::uint64_t>>& disk_bytes() const { return disk_bytes_; }
  /// Makes a database draw on the budgets, and shrinks what it allocates while it is idle.
  void apply_to(rocksdb::DBOptions& options, rocksdb::ColumnFamilyOptions& family) const;

  [[nodiscard]] std::uint64_t cache_usage() const;
  [[nodiscard]] std::uint64_t memtable_usage() const;

private:
  std::shared_ptr<rocksdb::Cache> cache_;
  std::shared_ptr<rocksdb::WriteBufferManager> write_buffers_;
  int open_files_;
  std::shared_ptr<job_thread> reclaim_thread_ = std::make_shared<job_thread>();
  std::shared_ptr<job_thread> scrub_thread_ = std::make_shared<job_thread>();
  std::shared_ptr<std::atomic<std::uint64_t>> disk_bytes_ = std::make_shared<std::atomic<std::uint64_t>>(0);
};

}  // namespace quorate
