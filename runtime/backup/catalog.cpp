// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/backup/catalog.hpp"

#include "runtime/backup/digests.hpp"
#include "runtime/backup/s3_client.hpp"
#include "runtime/encoding/hex.hpp"

#include <algorithm>
#include <set>
#include <tuple>

namespace quorate::backups {

namespace {

/// Enough for 64 keyspaces of 1,024 shards.
constexpr std::size_t manifest_bytes_max = std::size_t{32} << 20;

bool is_backup_folder(std::string_view folder) {
  return std::ranges::equal(folder, std::string_view{"########T######Z-xxxxxxxx/"}, [](char c, char form) {
    const auto is_digit = c >= '0' && c <= '9';
    return form == '#' ? is_digit : form == 'x' ? is_digit || (c >= 'a' && c <= 'f') : c == form;
  });
}

bool has_file(const std::vector<listed_file>& files, const std::string& path) {
  return std::ranges::find(files, path, &listed_file::path) != files.end();
}

manifest read_manifest(const target& place, const std::string& path) {
  std::string text;
  place.read(path, [&](std::string_view piece) {
    if (text.append(piece).size() > manifest_bytes_max)
      throw damaged_backup{place.location(path) + " is larger than 32 MiB, so it is not a manifest"};
  });
  return manifest::parse(text, place.location(path));
}

/// Adds nothing if the folder has no file of a backup.
void add_entry(const target& place, const std::string& folder, std::vector<catalog_entry>& entries) {
  auto files = place.list(folder, listing::all_files);
  std::erase_if(files, [](const listed_file& file) { return !is_backup_file(file.path); });
  if (files.empty())
    return;
  auto& entry = entries.emplace_back();
  entry.folder = folder;
  entry.name = folder.substr(0, folder.find('/'));
  entry.location = place.location(entry.name);
  entry.modified_s = std::ranges::max(files, {}, &listed_file::modified_s).modified_s;
  const auto is_mark = [](const listed_file& file) { return file.path.starts_with(incomplete_file); };
  if (!has_file(files, manifest_file) && std::ranges::any_of(files, is_mark)) {
    entry.state = backup_state::incomplete;
    return;
  }
  try {
    auto contents = read_manifest(place, folder + manifest_file);
    if (!folder.empty() && contents.name != entry.name)
      throw damaged_backup{entry.location + " holds the manifest of another backup, " + contents.name};
    entry.name = contents.name;
    entry.contents = std::move(contents);
    check_files_present(*entry.contents, files, entry.location);
    entry.state = backup_state::complete;
  } catch (const damaged_backup& e) {
    entry.damage = e.what();
  }
}

}  // namespace

std::string new_backup_name(std::uint64_t taken_ms) {
  return compact_time(static_cast<std::int64_t>(taken_ms / 1'000)) + "-" + encoding::to_hex(random_bytes(4));
}

void check_files_present(const manifest& contents, const std::vector<listed_file>& present,
                         const std::string& location) {
  std::map<std::string, std::uint64_t> sizes;
  for (const auto& file : present)
    sizes[file.path] = file.bytes;
  for (const auto& [path, file] : contents.files)
    if (const auto found = sizes.find(path); found == sizes.end() || found->second != file.bytes)
      throw damaged_backup{location + " is damaged: " + path +
                           (found == sizes.end() ? " is missing"
                                                 : " has " + std::to_string(found->second) +
                                                       " bytes instead of " + std::to_string(file.bytes))};
}

bool is_single_backup(const target& place) {
  const auto children = place.list("", listing::children);
  return has_file(children, manifest_file) && std::ranges::none_of(children, [](const listed_file& child) {
           return is_backup_folder(child.path);
         });
}

std::vector<catalog_entry> read_catalog(const target& place) {
  const auto children = place.list("", listing::children);
  // A store may repeat a folder on the next page.
  std::set<std::string> folders;
  for (const auto& child : children)
    if (is_backup_folder(child.path))
      folders.insert(child.path);
  if (folders.empty() && has_file(children, manifest_file))
    folders.emplace();
  std::vector<catalog_entry> entries;
  for (const auto& folder : folders)
    add_entry(place, folder, entries);
  // A name has only whole seconds.
  std::ranges::stable_sort(entries, {}, [](const catalog_entry& one) {
    return std::tuple{one.name.substr(0, one.name.find('-')),
                      one.contents ? one.contents->cut.taken_ms : UINT64_MAX};
  });
  return entries;
}

std::vector<catalog_entry> finished_backups(const target& place) {
  auto entries = read_catalog(place);
  std::erase_if(entries, [](const catalog_entry& one) { return one.state == backup_state::incomplete; });
  if (entries.empty())
    throw std::runtime_error{"there is no complete backup in " + place.location("") +
                             "; name the target of quorate backup create, or a backup in it"};
  return entries;
}

catalog_entry newest_backup(const target& place) {
  auto entries = finished_backups(place);
  if (clusters_in(entries).size() > 1)
    throw std::runtime_error{place.location("") +
                             " holds backups of several clusters; choose one from quorate backup "
                             "list, and name it as " +
                             place.location("NAME")};
  return std::move(entries.back());
}

std::map<std::string, std::string> clusters_in(const std::vector<catalog_entry>& entries) {
  std::map<std::string, std::string> names;
  for (const auto& one : entries)
    if (one.contents)
      names[one.contents->cluster_id] = one.contents->cut.cluster;
  return names;
}

}  // namespace quorate::backups
