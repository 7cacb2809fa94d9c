// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/file_list.hpp"

#include "actors/bytes.hpp"

#include <rocksdb/version.h>

namespace quorate {

namespace {

bool is_numbered_name(std::string_view name, std::string_view prefix, std::string_view suffix) {
  return name.size() > prefix.size() + suffix.size() && name.starts_with(prefix) && name.ends_with(suffix) &&
         name.find_first_not_of("0123456789", prefix.size()) >= name.size() - suffix.size();
}

}  // namespace

std::string file_stream_format() {
  return "stream 1 of RocksDB " + rocksdb::GetRocksVersionAsString(false) + ": ";
}

bool is_data_file(std::string_view name) {
  return is_numbered_name(name, "", ".sst") || is_numbered_name(name, "", ".blob");
}

bool is_manifest(std::string_view name) {
  return is_numbered_name(name, "MANIFEST-", "");
}

std::string encode(const file_list& files) {
  std::string entries;
  for (const auto& file : files) {
    put_little(entries, file.size, file.from, static_cast<std::uint8_t>(file.name.size()));
    entries += file.name;
  }
  std::string out;
  put_little(out, static_cast<std::uint32_t>(entries.size()));
  return out + entries;
}

std::optional<file_list> decode_file_list(std::string_view bytes) {
  byte_reader in{bytes};
  if (const auto length = in.little<std::uint32_t>(); !in.ok() || length != in.left())
    return std::nullopt;
  file_list files;
  while (!in.at_end()) {
    listed_file file{{}, in.little<std::uint64_t>(), in.little<std::uint64_t>()};
    file.name = in.take(in.little<std::uint8_t>());
    if (!in.ok() || file.from > file.size || (!is_data_file(file.name) && !is_manifest(file.name)) ||
        (!files.empty() && file.name <= files.back().name))
      return std::nullopt;
    files.push_back(std::move(file));
  }
  return files;
}

}  // namespace quorate
