// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/blob_files.hpp"

#include "actors/bytes.hpp"
#include "actors/crc32c.hpp"
#include "runtime/storage/level_migration.hpp"

#include <rocksdb/file_system.h>

#include <algorithm>
#include <bit>

namespace quorate {

namespace {

// Version 1 of RocksDB's format; see db/blob/blob_log_format.h in its source.
constexpr std::uint32_t blob_magic = 2'395'959;
constexpr std::size_t blob_header_bytes = 30;
constexpr std::size_t blob_record_head_bytes = 32;
constexpr std::size_t blob_footer_bytes = 32;

constexpr std::uint64_t merged_blob_files_min = 16;
/// Removing a small file is worth writing this many times the size below which a file counts as small.
constexpr std::uint64_t merge_cost_factor = 4;

constexpr std::size_t blob_read_bytes = 256u << 10;
constexpr std::size_t direct_read_alignment = 4096;

/// The form in which RocksDB stores a CRC.
std::uint32_t masked_crc(std::uint32_t crc) {
  return std::rotr(crc, 15) + 0xa282ead8U;
}

/// Reads a file from its start in aligned blocks, as direct reads require.
class blob_input {
public:
  explicit blob_input(const rocksdb::FSRandomAccessFile& file)
      : file_(file), memory_(blob_read_bytes + direct_read_alignment, '\0') {}

  /// Passes the next bytes to `use`, in pieces. After an error it passes nothing.
  template <class Use>
  void consume(std::uint64_t bytes, Use use) {
    while (bytes > 0 && (!block_.empty() || read_block())) {
      const auto piece = block_.substr(0, bytes);
      use(piece);
      block_.remove_prefix(piece.size());
      bytes -= piece.size();
    }
  }
  [[nodiscard]] std::string take(std::size_t bytes) {
    std::string out;
    consume(bytes, [&](std::string_view piece) { out += piece; });
    return out;
  }
  [[nodiscard]] std::uint64_t position() const { return read_ - block_.size(); }
  /// Of the first read that failed.
  [[nodiscard]] const rocksdb::Status& error() const { return error_; }

private:
  bool read_block() {
    if (!error_.ok() || read_ % blob_read_bytes != 0)
      return false;
    void* start = memory_.data();
    auto room = memory_.size();
    auto* aligned = static_cast<char*>(std::align(direct_read_alignment, blob_read_bytes, start, room));
    rocksdb::Slice result;
    error_ = file_.Read(read_, blob_read_bytes, {}, &result, aligned, nullptr);
    block_ = error_.ok() ? result.ToStringView() : std::string_view{};
    read_ += block_.size();
    return !block_.empty();
  }

  const rocksdb::FSRandomAccessFile& file_;
  std::string memory_;
  std::string_view block_;
  std::uint64_t read_ = 0;
  rocksdb::Status error_;
};

/// The header has no checksum, but is the same in all our files: no other family, compression or expiry.
bool check_blob_header(blob_input& in) {
  std::string expected;
  put_little(expected, blob_magic, std::uint32_t{1});
  expected.resize(blob_header_bytes, '\0');
  return in.take(blob_header_bytes) == expected;
}

bool check_blob_record(blob_input& in) {
  const auto head = in.take(blob_record_head_bytes);
  byte_reader fields{head};
  const auto key_bytes = fields.little<std::uint64_t>();
  const auto value_bytes = fields.little<std::uint64_t>();
  static_cast<void>(fields.little<std::uint64_t>());  // expiry
  const auto head_crc = masked_crc(crc32c(std::string_view{head}.substr(0, head.size() - fields.left())));
  if (fields.little<std::uint32_t>() != head_crc || !fields.ok())
    return false;
  std::uint32_t crc = 0;
  in.consume(key_bytes + value_bytes, [&](std::string_view piece) { crc = crc32c(piece, crc); });
  return fields.little<std::uint32_t>() == masked_crc(crc) && fields.ok();
}

bool check_blob_footer(blob_input& in) {
  const auto fields = in.take(blob_footer_bytes - sizeof(std::uint32_t));
  std::string expected;
  put_little(expected, masked_crc(crc32c(fields)));
  return in.take(sizeof(std::uint32_t)) == expected && in.take(1).empty();
}

}  // namespace

rocksdb::Status verify_blob_file(rocksdb::FileSystem& files, const std::string& path, std::uint64_t size,
                                 bool direct) {
  rocksdb::FileOptions options;
  options.use_direct_reads = direct;
  std::unique_ptr<rocksdb::FSRandomAccessFile> file;
  if (rocksdb::Status s = files.NewRandomAccessFile(path, options, &file, nullptr); !s.ok())
    return s;
  blob_input in{*file};
  auto intact = check_blob_header(in);
  while (intact && in.position() + blob_footer_bytes < size)
    intact = check_blob_record(in);
  intact = intact && check_blob_footer(in);
  if (intact || !in.error().ok())
    return in.error();
  return rocksdb::Status::Corruption(path + " is damaged before byte " + std::to_string(in.position()));
}

blob_survey::blob_survey(rocksdb::ColumnFamilyMetaData files) : files_(std::move(files)) {
  std::ranges::sort(files_.blob_files, {}, &rocksdb::BlobMetaData::blob_file_number);
  for (const auto& file : files_.blob_files) {
    total_bytes_ += file.total_blob_bytes;
    garbage_bytes_ += file.garbage_blob_bytes;
  }
}

std::uint64_t blob_survey::oldest_file() const {
  return files_.blob_files.empty() ? 0 : files_.blob_files.front().blob_file_number;
}

std::uint64_t blob_survey::newest_file() const {
  return files_.blob_files.empty() ? 0 : files_.blob_files.back().blob_file_number;
}

std::optional<blob_compaction> blob_survey::plan_relocation(std::uint64_t garbage_max,
                                                            std::uint64_t moved_max) const {
  const auto& blobs = files_.blob_files;
  std::size_t count = 0;
  std::uint64_t moved = 0;
  for (auto garbage = garbage_bytes_; garbage > garbage_max; ++count) {
    moved += blobs[count].total_blob_bytes - blobs[count].garbage_blob_bytes;
    if (count > 0 && moved > moved_max)
      break;
    garbage -= blobs[count].garbage_blob_bytes;
  }
  return relocate(count);
}

std::uint64_t blob_survey::last_file_to_merge(std::uint64_t small_bytes, std::uint64_t step_bytes) const {
  // A table of level 0 spans all keys, so its blob files wait until it has been compacted.
  auto newest = newest_file();
  for (const auto& level : files_.levels)
    for (const auto& table : level.files)
      if (level.level == 0 && table.oldest_blob_file_number != 0)
        newest = std::min(newest, table.oldest_blob_file_number - 1);
  const auto referring = cover(newest, 0);
  if (!referring)
    return 0;
  std::uint64_t table_bytes = 0;
  for (const auto& level : files_.levels)
    table_bytes += overlapping_bytes(level, referring->keys.first, referring->keys.second);
  std::uint64_t last_file = 0;
  std::uint64_t small_files = 0;
  std::uint64_t moved = 0;
  for (const auto& file : files_.blob_files) {
    moved += file.total_blob_bytes - file.garbage_blob_bytes;
    if (file.blob_file_number > newest || file.total_blob_bytes >= small_bytes)
      continue;
    const auto cost = moved + (moved / step_bytes + 1) * table_bytes;
    if (++small_files >= merged_blob_files_min && cost <= small_files * small_bytes * merge_cost_factor)
      last_file = file.blob_file_number;
  }
  return last_file;
}

std::optional<blob_compaction> blob_survey::plan_merge(std::uint64_t last_file,
                                                       std::uint64_t moved_max) const {
  std::size_t count = 0;
  std::uint64_t moved = 0;
  for (const auto& file : files_.blob_files) {
    moved += file.total_blob_bytes - file.garbage_blob_bytes;
    if (file.blob_file_number > last_file || (count > 0 && moved > moved_max))
      break;
    ++count;
  }
  return relocate(count);
}

std::optional<blob_compaction> blob_survey::relocate(std::size_t count) const {
  const auto& blobs = files_.blob_files;
  auto plan = count > 0 ? cover(blobs[count - 1].blob_file_number, 0) : std::nullopt;
  // RocksDB rounds the number of files down.
  if (plan)
    plan->age_cutoff = std::min(1.0, (static_cast<double>(count) + 0.5) / static_cast<double>(blobs.size()));
  return plan;
}

std::optional<blob_compaction> blob_survey::plan_discovery() const {
  // A table of level 0 spans all keys, and is compacted soon in any case.
  return cover(newest_file(), 1);
}

std::optional<blob_compaction> blob_survey::cover(std::uint64_t last_file, int first_level) const {
  std::optional<blob_compaction> plan;
  for (const auto& level : files_.levels)
    for (const auto& table : level.files) {
      if (level.level < first_level || table.oldest_blob_file_number == 0 ||
          table.oldest_blob_file_number > last_file)
        continue;
      if (!plan)
        plan = blob_compaction{{table.smallestkey, table.largestkey}};
      plan->keys.first = std::min(plan->keys.first, table.smallestkey);
      plan->keys.second = std::max(plan->keys.second, table.largestkey);
      plan->table_bytes += table.size;
    }
  return plan;
}

}  // namespace quorate
