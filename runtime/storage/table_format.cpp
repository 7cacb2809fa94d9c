// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/table_format.hpp"

#include "actors/bytes.hpp"
#include "runtime/storage/data_directory.hpp"
#include "runtime/storage/shard_directory.hpp"

#include <rocksdb/sst_file_reader.h>
#include <rocksdb/version.h>

#include <algorithm>
#include <array>
#include <fstream>
#include <set>

namespace quorate {

namespace {

/// Every block-based table since format 1 ends in its format version and this number.
constexpr std::uint64_t table_magic = 0x88e241b785f4cff7;
/// A higher version is taken for damage. No checksum covers the field.
constexpr std::uint32_t plausible_version_max = 1'000;

/// 0 if the file cannot be read, or does not end like a table.
std::uint32_t version_in_footer(const std::filesystem::path& table) {
  std::array<char, sizeof(std::uint32_t) + sizeof table_magic> end{};
  std::ifstream file{table, std::ios::binary};
  if (!file.seekg(-std::ssize(end), std::ios::end).read(end.data(), std::ssize(end)))
    return 0;
  byte_reader in{std::string_view{end.data(), end.size()}};
  const auto version = in.little<std::uint32_t>();
  return in.little<std::uint64_t>() == table_magic && version <= plausible_version_max ? version : 0;
}

/// RocksDB does not tell which versions it reads.
bool library_rejects_version(const std::filesystem::path& table) {
  rocksdb::SstFileReader reader{rocksdb::Options{}};
  return reader.Open(table.string()).ToString().find("unsupported format_version") != std::string::npos;
}

/// A template, because older libraries lack the option.
template <class TableOptions>
void couple_filters_to_index(TableOptions& table) {
  if constexpr (requires { table.decouple_partitioned_filters; })
    table.decouple_partitioned_filters = false;
}

}  // namespace

void fix_disk_format(rocksdb::BlockBasedTableOptions& table) {
  table.format_version = table_format_version;
  table.checksum = rocksdb::kXXH3;
  table.optimize_filters_for_memory = false;
  couple_filters_to_index(table);
}

void fix_disk_format(rocksdb::DBOptions& database) {
  database.write_dbid_to_manifest = false;
}

bool is_unsupported_format(const rocksdb::Status& s) {
  // RocksDB has no code for these, and reports most of them as corruption.
  constexpr std::array phrases{"VersionEdit: unknown tag",          "custom field not supported",
                               "unsupported critical custom field", "Forward incompatible custom field",
                               "Unsupported compression",           "not supported in this build",
                               "is not linked with the binary",     "uses a future feature"};
  const auto text = s.ToString();
  return std::ranges::any_of(phrases, [&](const char* phrase) { return text.contains(phrase); });
}

failure unsupported_format(const std::string& finding) {
  return {
      errc::bad_config,
      finding + ". This program, with RocksDB " + rocksdb::GetRocksVersionAsString() +
          ", cannot read that, and has left the data as it is. Start the program that wrote it. To change to "
          "this one, replace the node on an empty directory while the others serve, or restore a backup"};
}

status check_table_formats(const std::filesystem::path& database) {
  std::set<std::uint32_t> readable;
  std::error_code error;
  for (std::filesystem::directory_iterator it{database, error}, end; !error && it != end;
       it.increment(error)) {
    const auto& table = it->path();
    const auto version = table.extension() == ".sst" ? version_in_footer(table) : 0;
    if (version > table_format_version && readable.insert(version).second && library_rejects_version(table))
      return unsupported_format(
          table.string() + " has the table format_version " + std::to_string(version) +
          ", from a newer RocksDB (if the program has not changed, the file is damaged: move " +
          database.string() + " aside)");
  }
  return std::nullopt;
}

status check_table_formats(const data_directory& disk) {
  auto failed = check_table_formats(disk.state_path());
  for (const auto& store : shard_directory{disk.shards_path()}.stores())
    if (!failed)
      failed = check_table_formats(store);
  return failed;
}

}  // namespace quorate
