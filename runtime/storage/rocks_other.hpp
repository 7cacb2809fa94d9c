// SPDX-License-Identifier: BSD-3-Clause
// The state that a rocks_store's database is given beside the one that counts.
#pragma once

#include "runtime/storage/rocks_generation.hpp"

#include <rocksdb/sst_file_writer.h>

#include <mutex>

namespace quorate {

/// See store::begin_other. What ascends is written into files that the database takes over whole: so it passes
/// neither memtables nor compactions, and other writes wait for one moment only. The files are compressed like the last level.
/// Durability: a file that the database has taken survives a crash, until the store drops the generation.
class rocks_other : public other_state {
public:
  /// `order`: held over each change of the database whose sequence number somebody looks at. `files`: a folder for files
  /// under way, which exists, in the database's file system. `floor`: see disk_backed::resume_other.
  rocks_other(std::shared_ptr<rocks_database> database, char generation, std::shared_ptr<std::mutex> order,
              std::filesystem::path files, std::uint64_t floor = 0);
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
  [[nodiscard]] status add(const store_batch::op& op);
  /// Looks at the free space once for each MiB. At the floor, it settles what has been written and fails with `disk_full`.
  [[nodiscard]] status check_space(std::size_t bytes);
  /// Deletes the unfinished file, and returns the failure.
  [[nodiscard]] failure give_up_file(const rocksdb::Status& why);
  [[nodiscard]] std::filesystem::path file_path() const {
    return folder_ / (std::to_string(files_) + ".sst");
  }

  std::shared_ptr<rocks_database> database_;
  char generation_;
  std::shared_ptr<std::mutex> order_;
  std::filesystem::path folder_;
  generation_reader reader_;
  generation_writer writer_;
  std::uint64_t file_bytes_max_;
  std::unique_ptr<rocksdb::SstFileWriter> file_;
  std::string last_key_;  ///< in `file_`
  std::uint64_t files_ = 0;
  std::uint64_t floor_;
  std::size_t unchecked_bytes_ = 0;
};

}  // namespace quorate
