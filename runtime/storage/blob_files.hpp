// SPDX-License-Identifier: BSD-3-Clause
// The files in which RocksDB keeps large values: their verification, and the collection of their garbage.
#pragma once

#include <rocksdb/db.h>

#include <optional>
#include <string>
#include <utility>

namespace quorate {

/// Checks the header, every record and the footer of a blob file. RocksDB verifies only the values that it
/// reads. `direct` bypasses the page cache. Returns Corruption, or the error of a read.
[[nodiscard]] rocksdb::Status verify_blob_file(rocksdb::FileSystem& files, const std::string& path,
                                               std::uint64_t size, bool direct);

/// A compaction that frees space in blob files.
struct blob_compaction {
  std::pair<std::string, std::string> keys;  ///< the first and the last key of the tables to rewrite
  std::uint64_t table_bytes = 0;             ///< of the tables that refer to the blob files in question
  /// The share of blob files, oldest first, whose live values move to new files.
  double age_cutoff = 0;
};

/// The blob files of a database at one moment. RocksDB deletes a file once compactions have dropped all its
/// values, but one live value keeps a whole file.
class blob_survey {
public:
  explicit blob_survey(rocksdb::ColumnFamilyMetaData files);

  [[nodiscard]] std::uint64_t total_bytes() const { return total_bytes_; }
  /// Of values that compactions have dropped.
  [[nodiscard]] std::uint64_t garbage_bytes() const { return garbage_bytes_; }
  /// The number of the oldest and of the newest file; 0 if there is none.
  [[nodiscard]] std::uint64_t oldest_file() const;
  [[nodiscard]] std::uint64_t newest_file() const;

  /// The next step towards at most `garbage_max` bytes of garbage. It rewrites the oldest files, since RocksDB
  /// can select no others: at least one, and otherwise at most `moved_max` live bytes. Nothing if no step is
  /// needed.
  [[nodiscard]] std::optional<blob_compaction> plan_relocation(std::uint64_t garbage_max,
                                                               std::uint64_t moved_max) const;
  /// A compaction that moves no value, but takes erasures down to the levels that refer to blob files.
  [[nodiscard]] std::optional<blob_compaction> plan_discovery() const;
  /// The number of the newest file up to which rewriting is worth it to merge files of less than `small_bytes`; 0 if
  /// it is not. All older files must be rewritten too, in steps of `step_bytes`, so it waits for many small ones.
  [[nodiscard]] std::uint64_t last_file_to_merge(std::uint64_t small_bytes, std::uint64_t step_bytes) const;
  /// The next step in rewriting the files up to the number `last_file`, with `moved_max` as in `plan_relocation`.
  [[nodiscard]] std::optional<blob_compaction> plan_merge(std::uint64_t last_file,
                                                          std::uint64_t moved_max) const;

private:
  /// Moves the live values of the oldest `count` files.
  [[nodiscard]] std::optional<blob_compaction> relocate(std::size_t count) const;
  /// Covers the tables from `first_level` on that refer to blob files up to the number `last_file`.
  [[nodiscard]] std::optional<blob_compaction> cover(std::uint64_t last_file, int first_level) const;

  rocksdb::ColumnFamilyMetaData files_;
  std::uint64_t total_bytes_ = 0;
  std::uint64_t garbage_bytes_ = 0;
};

}  // namespace quorate
