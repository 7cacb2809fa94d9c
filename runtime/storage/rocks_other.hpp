// SPDX-License-Identifier: BSD-3-Clause
// The state that a rocks_store's database is given beside the one that counts.
#pragma once

#include "runtime/storage/rocks_generation.hpp"

#include <rocksdb/sst_file_writer.h>

#include <mutex>

namespace quorate {

/// See store::begin_other. What ascends is written into files that the database takes over whole, in one step: so it passes
/// neither memtables nor compactions, and other writes wait for one moment only.
class rocks_other : public other_state {
public:
  /// `order`: held over each change of the database whose sequence number somebody looks at. `files`: a folder for files
  /// under way, which exists, in the database's file system.
  rocks_other(std::shared_ptr<rocks_database> database, char generation, std::shared_ptr<std::mutex> order,
              std::filesystem::path files);
  ~rocks_other() override;
  rocks_other(const rocks_other&) = delete;
  rocks_other& operator=(const rocks_other&) = delete;

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    return reader_.get(key);
  }
  void scan(std::string_view from, std::string_view to,
            const std::function<bool(std::string_view, std::string_view)>& pair) const override {
    reader_.scan(from, to, pair);
  }
  [[nodiscard]] std::optional<std::pair<std::string, std::string>>
  last(std::string_view from, std::string_view upto) const override {
    return reader_.last(from, upto);
  }
  [[nodiscard]] std::shared_ptr<const store_view> view() const override {
    return freeze(database_, generation_);
  }
  [[nodiscard]] status write(const store_batch& changes, log_index index) override;
  [[nodiscard]] status fill(const store_batch& changes) override;
  [[nodiscard]] status settle() override;

private:
  [[nodiscard]] rocksdb::Status end_file();
  [[nodiscard]] rocksdb::Status add(const store_batch::op& op);

  std::shared_ptr<rocks_database> database_;
  char generation_;
  std::shared_ptr<std::mutex> order_;
  std::filesystem::path folder_;
  generation_reader reader_;
  generation_writer writer_;
  std::uint64_t file_bytes_max_;
  std::unique_ptr<rocksdb::SstFileWriter> file_;
  std::string last_key_;            ///< in `file_`
  std::vector<std::string> whole_;  ///< files that the database has not taken yet, in the order of their keys
  std::uint64_t files_ = 0;
};

}  // namespace quorate
