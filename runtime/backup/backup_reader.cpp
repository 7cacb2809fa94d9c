// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/backup/backup_reader.hpp"

#include "runtime/base/files/sha256.hpp"
#include "runtime/encoding/hex.hpp"

namespace quorate::backups {

namespace {

void read_stored(const target& place, const catalog_entry& entry, const std::string& path,
                 const byte_sink& sink) {
  const auto listed = entry.contents->files.find(path);
  if (listed == entry.contents->files.end())
    throw damaged_backup{"the manifest of " + entry.location + " lacks " + path};
  const auto& expected = listed->second;
  const auto require = [&](bool holds, const char* otherwise) {
    if (!holds)
      throw damaged_backup{place.location(entry.folder + path) + " is damaged: " + otherwise};
  };
  sha256 sum;
  std::uint64_t bytes = 0;
  place.read(entry.folder + path, [&](std::string_view piece) {
    bytes += piece.size();
    require(bytes <= expected.bytes, "it is longer than the manifest says");
    sum.add(piece);
    sink(piece);
  });
  require(bytes == expected.bytes, "it is truncated");
  require(encoding::to_hex(sum.finish()) == expected.sha256, "it does not match its checksum");
}

}  // namespace

void verify_checksums(const target& place, const catalog_entry& entry) {
  for (const auto& file : entry.contents->files)
    read_stored(place, entry, file.first, [](std::string_view) {});
}

backup_reader::backup_reader(const target& place, catalog_entry entry, std::optional<backup_key> key)
    : place_(place), entry_(std::move(entry)), key_(std::move(key)) {
  if (!entry_.contents)
    throw damaged_backup{entry_.damage};
  contents().authenticate(key_, location());
}

void backup_reader::read(const std::string& path, const byte_sink& sink) const {
  if (!key_)
    return read_stored(place_, entry_, path, sink);
  const auto stored = contents().stored_path(path);
  chunk_cipher cipher{chunk_cipher::direction::decrypt, contents().file_key(*key_, path), sink};
  read_stored(place_, entry_, stored, [&](std::string_view piece) { cipher.add(piece); });
  if (!cipher.finish())
    throw damaged_backup{place_.location(entry_.folder + stored) + " is damaged: it cannot be decrypted"};
}

}  // namespace quorate::backups
