// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/table_pacer.hpp"

#include <ctime>
#include <thread>

namespace quorate {

namespace {

// Files beyond the number at which compaction begins. Writes are slowed down at 16.
constexpr unsigned long level_0_backlog = 4;
// Below the first level; writes are slowed down at 64 GiB.
constexpr std::uint64_t compaction_backlog_bytes = std::uint64_t{2} << 30;

duration thread_time() {
  timespec used{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
  return std::chrono::seconds{used.tv_sec} + duration{used.tv_nsec};
}

/// Collects nothing: it is the one thing of ours that RocksDB calls for each block, on the thread that writes it.
class paced_table final : public rocksdb::TablePropertiesCollector {
public:
  explicit paced_table(const table_pacer& pacer) : pacer_(pacer) {}

  void BlockAdd(std::uint64_t, std::uint64_t, std::uint64_t) override {
    const auto now = clock::now();
    if (now - slice_began_ < table_pacer::slice)
      return;
    const auto pause = table_pacer::pause_after(thread_time() - worked_before_, now - began_);
    if (pause > duration{0} && pacer_.may_pause())
      std::this_thread::sleep_for(pause);
    slice_began_ = clock::now();
  }
  rocksdb::Status Add(const rocksdb::Slice&, const rocksdb::Slice&) override { return {}; }
  rocksdb::Status Finish(rocksdb::UserCollectedProperties*) override { return {}; }
  [[nodiscard]] rocksdb::UserCollectedProperties GetReadableProperties() const override { return {}; }
  [[nodiscard]] const char* Name() const override { return pacer_.Name(); }

private:
  using clock = std::chrono::steady_clock;
  const table_pacer& pacer_;
  const duration worked_before_ = thread_time();
  const clock::time_point began_ = clock::now();
  clock::time_point slice_began_ = began_;
};

}  // namespace

void table_pacer::watch(rocksdb::DB* database) {
  const std::lock_guard guard{mutex_};
  database_ = database;
}

bool table_pacer::may_pause() const {
  using names = rocksdb::DB::Properties;
  // All stores share these threads, so a pause would also delay the others' work.
  if (const auto& threads = *rocksdb::Env::Default(); threads.GetThreadPoolQueueLen(rocksdb::Env::HIGH) > 0 ||
                                                      threads.GetThreadPoolQueueLen(rocksdb::Env::LOW) > 1)
    return false;
  const std::lock_guard guard{mutex_};
  std::uint64_t memtables = 0;
  std::uint64_t bytes = 0;
  std::string files;
  return database_ != nullptr && database_->GetIntProperty(names::kNumImmutableMemTable, &memtables) &&
         memtables <= 1 && database_->GetIntProperty(names::kEstimatePendingCompactionBytes, &bytes) &&
         bytes < compaction_backlog_bytes &&
         database_->GetProperty(names::kNumFilesAtLevelPrefix + "0", &files) &&
         std::strtoul(files.c_str(), nullptr, 10) < level_0_trigger_ + level_0_backlog;
}

rocksdb::TablePropertiesCollector* table_pacer::CreateTablePropertiesCollector(Context) {
  return new paced_table{*this};  // RocksDB owns it
}

}  // namespace quorate
