// SPDX-License-Identifier: BSD-3-Clause
// Tracks what the next flush of a database would cost.
#pragma once

#include "actors/store.hpp"

#include <rocksdb/listener.h>
#include <rocksdb/write_buffer_manager.h>

#include <atomic>

namespace quorate {

/// Follows a database's level 0 and memtable, so that the event loop can ask for advice without taking RocksDB's mutex.
/// Thread-safe.
class flush_costs final : public rocksdb::EventListener {
public:
  /// `shared`: the budget of memtables that the database shares with others, or null.
  explicit flush_costs(std::shared_ptr<const rocksdb::WriteBufferManager> shared)
      : shared_(std::move(shared)) {}

  void wrote(std::uint64_t bytes) { unflushed_bytes_ += bytes; }
  /// Counts the files of level 0 and the sealed memtables. Called once after opening; later changes are noticed.
  void count_files(rocksdb::DB& database);
  /// Sets the number of files at which level 0 is compacted.
  void expect_level_0_files(int files) { level_0_trigger_ = static_cast<std::uint64_t>(files); }
  [[nodiscard]] flush_advice advice() const;
  /// Whether RocksDB slows writes down, or will stop them when the current memtable is full.
  [[nodiscard]] bool may_stall() const;

  void OnMemTableSealed(const rocksdb::MemTableInfo&) override { ++sealed_; }
  void OnStallConditionsChanged(const rocksdb::WriteStallInfo& info) override {
    slowed_ = info.condition.cur != rocksdb::WriteStallCondition::kNormal;
  }
  void OnFlushBegin(rocksdb::DB*, const rocksdb::FlushJobInfo&) override { unflushed_bytes_ = 0; }
  void OnFlushCompleted(rocksdb::DB* database, const rocksdb::FlushJobInfo&) override {
    count_files(*database);
  }
  void OnCompactionCompleted(rocksdb::DB* database, const rocksdb::CompactionJobInfo&) override {
    count_files(*database);
  }

private:
  std::shared_ptr<const rocksdb::WriteBufferManager> shared_;
  std::atomic<std::uint64_t> level_0_files_ = 0;
  std::atomic<std::uint64_t> level_0_trigger_ = 4;
  std::atomic<std::uint64_t> sealed_ = 0;  ///< memtables that wait for their flush
  std::atomic<bool> slowed_ = false;
  std::atomic<std::uint64_t> unflushed_bytes_ = 0;
};

}  // namespace quorate
