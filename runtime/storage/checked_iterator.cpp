// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/checked_iterator.hpp"

#include "actors/ensure.hpp"

#include <rocksdb/statistics.h>

namespace quorate {

namespace {

/// Reads that this thread has begun and not completed. Only differences matter, so it may wrap.
thread_local std::uint64_t incomplete_reads = 0;

class failed_read_counter final : public rocksdb::Statistics {
public:
  failed_read_counter() { set_stats_level(rocksdb::StatsLevel::kExceptHistogramOrTimers); }

  void recordTick(std::uint32_t ticker, std::uint64_t count) override {
    if (ticker == rocksdb::BLOCK_CACHE_MISS || ticker == rocksdb::NO_FILE_ERRORS)
      incomplete_reads += count;
    else if (ticker == rocksdb::BLOCK_CACHE_ADD)
      incomplete_reads -= count;
  }

  [[nodiscard]] const char* Name() const override { return "failed_read_counter"; }
  [[nodiscard]] std::uint64_t getTickerCount(std::uint32_t) const override { return 0; }
  std::uint64_t getAndResetTickerCount(std::uint32_t) override { return 0; }
  void setTickerCount(std::uint32_t, std::uint64_t) override {}
  [[nodiscard]] bool HistEnabledForType(std::uint32_t) const override { return false; }
  void recordInHistogram(std::uint32_t, std::uint64_t) override {}
  void histogramData(std::uint32_t, rocksdb::HistogramData* data) const override { *data = {}; }
};

}  // namespace

std::shared_ptr<rocksdb::Statistics> make_failed_read_counter() {
  return std::make_shared<failed_read_counter>();
}

template <class Step>
void checked_iterator::check(Step step) {
  const auto before = incomplete_reads;
  step();
  read_failed_ = read_failed_ || incomplete_reads != before;
}

checked_iterator::checked_iterator(const rocks_database& database, const rocksdb::ReadOptions& options) {
  ENSURE(options.fill_cache, "failed reads are detected only when blocks are added to the cache");
  check([&] { iterator_.reset(database.db().NewIterator(options, database.family(0))); });
}

void checked_iterator::seek(const rocksdb::Slice& key) {
  check([&] { iterator_->Seek(key); });
}

void checked_iterator::seek_for_prev(const rocksdb::Slice& key) {
  check([&] { iterator_->SeekForPrev(key); });
}

void checked_iterator::next() {
  check([&] { iterator_->Next(); });
}

rocksdb::Status checked_iterator::status() const {
  auto s = iterator_->status();
  if (read_failed_ && (s.ok() || s.IsIncomplete()))
    return rocksdb::Status::Corruption("a table file cannot be read");
  return s;
}

std::string checked_iterator::stop_key() const {
  std::string key;
  const auto s = iterator_->GetProperty("rocksdb.iterator.internal-key", &key);
  ENSURE(s.ok(), "RocksDB does not report where an iterator stopped");
  return key;
}

}  // namespace quorate
