// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/generation_size.hpp"

#include <rocksdb/table_properties.h>

#include <algorithm>

namespace quorate {

namespace {

using db_properties = rocksdb::DB::Properties;

/// Bytes of keys and values per byte of file, in the tables that overlap the start of one large table. All tables would take too
/// long on a slow disk.
double sampled_expansion(const rocks_database& database) {
  // RocksDB adds a sequence number and a type to each key.
  constexpr std::uint64_t key_suffix = 8;
  const auto files = database.files();
  const auto level = std::ranges::max_element(files.levels, {}, &rocksdb::LevelMetaData::size);
  if (level == files.levels.end() || level->files.empty())
    return 1;
  const auto& from = level->files[level->files.size() / 2].smallestkey;
  const auto to = from + '\0';
  const rocksdb::Range range{from, to};
  rocksdb::TablePropertiesCollection tables;
  if (!database.db().GetPropertiesOfTablesInRange(database.family(0), &range, 1, &tables).ok())
    return 1;
  std::uint64_t raw = 0;
  std::uint64_t stored = 0;
  for (const auto& [name, table] : tables) {
    raw += table->raw_key_size - std::min(table->raw_key_size, key_suffix * table->num_entries) +
           table->raw_value_size;
    stored += table->data_size + table->index_size + table->filter_size;
  }
  return stored == 0 ? 1 : static_cast<double>(raw) / static_cast<double>(stored);
}

}  // namespace

std::uint64_t table_bytes_of(const rocks_database& database, char generation) {
  const std::string from{generation};
  const std::string to{static_cast<char>(generation + 1)};
  const rocksdb::Range keys{from, to};
  // The tables at the ends are searched only if they are a large part of the whole.
  rocksdb::SizeApproximationOptions options;
  options.files_size_error_margin = 0.1;
  std::uint64_t bytes = 0;
  return database.db().GetApproximateSizes(options, database.family(0), &keys, 1, &bytes).ok() ? bytes : 0;
}

std::uint64_t live_file_bytes(const rocks_database& database) {
  const auto blobs = database.property(db_properties::kLiveBlobFileSize);
  return database.property(db_properties::kLiveSstFilesSize) + blobs -
         std::min(blobs, database.property(db_properties::kLiveBlobFileGarbageSize));
}

state_size estimate_state_size(const rocks_database& database, std::uint64_t staged) {
  const auto all = live_file_bytes(database);
  const auto all_tables = std::min(all, database.property(db_properties::kLiveSstFilesSize));
  const auto tables = all_tables - std::min(all_tables, staged);
  const auto uncompressed = all - all_tables + database.property(db_properties::kCurSizeAllMemTables);
  return {tables + uncompressed,
          static_cast<std::uint64_t>(static_cast<double>(tables) * sampled_expansion(database)) +
              uncompressed};
}

}  // namespace quorate
