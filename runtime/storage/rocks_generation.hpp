// SPDX-License-Identifier: BSD-3-Clause
// One of the two states that a rocks_store's database may hold: keys begin with its number.
#pragma once

#include "actors/store.hpp"
#include "runtime/storage/empty_ranges.hpp"
#include "runtime/storage/rocks_database.hpp"

namespace quorate {

/// A key of this generation as the database has it.
[[nodiscard]] std::string full_key(char generation, std::string_view key);

/// Reads of one generation, now or at a snapshot. A read that fails stops the process: there is no answer to give without
/// it.
class generation_reader {
public:
  /// `database` outlives it; `moment` may be null.
  generation_reader(const rocks_database& database, char generation, const rocksdb::Snapshot* moment)
      : database_(database), generation_(generation) {
    options_.snapshot = moment;
  }
  /// A reader whose scans jump over the ranges in `empty`, which outlives it and knows of all writes to the
  /// generation. `taken` is the moment of the snapshot, if there is one.
  generation_reader(const rocks_database& database, char generation, const rocksdb::Snapshot* moment,
                    empty_ranges* empty, empty_ranges::moment taken = {})
      : database_(database), generation_(generation), empty_(empty), taken_(taken) {
    options_.snapshot = moment;
  }

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const;
  [[nodiscard]] std::vector<std::optional<std::string>> get_many(std::span<const std::string> keys) const;
  /// Reads the keys at `positions` into the same positions of `values`, which must be unset. Reorders `positions`.
  void get_some(std::span<const std::string> keys, std::span<std::size_t> positions,
                std::span<std::optional<std::string>> values) const;
  void scan(std::string_view from, std::string_view to,
            const std::function<bool(std::string_view, std::string_view)>& pair) const;
  /// Like `scan`, but returns a failed read. The rows before it have been delivered, and are correct.
  [[nodiscard]] status try_scan(std::string_view from, std::string_view to,
                                const std::function<bool(std::string_view, std::string_view)>& pair) const;
  [[nodiscard]] std::optional<std::pair<std::string, std::string>> last(std::string_view from,
                                                                        std::string_view upto) const;

private:
  void must_be_read(const rocksdb::Status& s) const;

  const rocks_database& database_;
  char generation_;
  rocksdb::ReadOptions options_;
  empty_ranges* empty_ = nullptr;
  empty_ranges::moment taken_;
};

/// A frozen moment of a generation that keeps its database open. `empty` is as for generation_reader.
[[nodiscard]] std::shared_ptr<const store_view>
freeze(std::shared_ptr<rocks_database> database, char generation, std::shared_ptr<empty_ranges> empty = {});

/// Turns changes into the database's.
class generation_writer {
public:
  /// `database` outlives it.
  explicit generation_writer(const rocks_database& database) : database_(database) {}

  [[nodiscard]] status put(char generation, const store_batch& changes, rocksdb::WriteBatch& out);
  /// So many range tombstones are in the memtable that it ought to go to a file.
  [[nodiscard]] bool wants_flush() const;
  void flushed() { range_erasures_ = 0; }

private:
  [[nodiscard]] rocksdb::Status erase_range(char generation, const std::vector<store_batch::op>& ops,
                                            std::size_t at, rocksdb::WriteBatch& out);

  const rocks_database& database_;
  std::size_t range_erasures_ = 0;  ///< since the last flush
};

}  // namespace quorate
