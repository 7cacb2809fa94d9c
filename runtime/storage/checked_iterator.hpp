// SPDX-License-Identifier: BSD-3-Clause
// A RocksDB iterator that reports every failed read.
#pragma once

#include "runtime/storage/rocks_database.hpp"

namespace quorate {

/// The statistics object that a database before RocksDB 9 needs for `checked_iterator`. It records nothing else.
[[nodiscard]] std::shared_ptr<rocksdb::Statistics> make_failed_read_counter();

/// Iterates over a database, and stops with an error at the first block or table file that cannot be read.
///
/// RocksDB 7.8 can drop the error of one level and go on with the others, which skips rows and brings back old versions
/// while `status()` stays OK. Its tickers still show the failure: a block missed the cache and was not added to it, or a
/// table file did not open. This class compares them before and after each step, on the calling thread.
/// Source: RocksDB pull requests 11782 and 11785.
class checked_iterator {
public:
  /// `options` must fill the block cache. `database` and the bounds in `options` outlive the iterator.
  checked_iterator(const rocks_database& database, const rocksdb::ReadOptions& options);

  void seek(const rocksdb::Slice& key);
  void seek_for_prev(const rocksdb::Slice& key);
  void next();

  /// False at the end of the range and after an error.
  [[nodiscard]] bool valid() const { return !read_failed_ && iterator_->Valid(); }
  [[nodiscard]] std::string_view key() const { return iterator_->key().ToStringView(); }
  [[nodiscard]] std::string_view value() const { return iterator_->value().ToStringView(); }
  [[nodiscard]] rocksdb::Status status() const;
  /// The key at which a step gave up because of `max_skippable_internal_keys`. \pre the status is Incomplete
  [[nodiscard]] std::string stop_key() const;

private:
  template <class Step>
  void check(Step step);

  std::unique_ptr<rocksdb::Iterator> iterator_;
  bool read_failed_ = false;
};

}  // namespace quorate
