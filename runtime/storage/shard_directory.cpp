// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/shard_directory.hpp"

#include "runtime/storage/linked_files.hpp"

#include <cerrno>
#include <vector>

namespace quorate {

namespace {

constexpr const char* erased_extension = ".erased";
constexpr const char* clone_mark = ".clone";
constexpr const char* set_aside_mark = ".set-aside-";

template <class Predicate>
std::vector<std::filesystem::path> entries_named(const std::filesystem::path& directory, Predicate matches) {
  std::vector<std::filesystem::path> found;
  std::error_code error;
  for (std::filesystem::directory_iterator entry{directory, error}, end; !error && entry != end;
       entry.increment(error))
    if (matches(entry->path().filename().string()))
      found.push_back(entry->path());
  return found;
}

}  // namespace

status shard_directory::create(group_id group) const {
  if (auto failed = files_.make_directories(path_of(group)))
    return failed;
  // An earlier process may have died before these names were durable.
  if (auto failed = files_.sync_directory(path_))
    return failed;
  return files_.sync_directory(path_.parent_path());
}

status shard_directory::rename_folder(group_id group, const std::filesystem::path& to) const {
  if (std::error_code error; !std::filesystem::exists(path_, error) && !error)
    return std::nullopt;
  const auto from = path_of(group);
  if (files_.calls().rename(from, to) != 0 && errno != ENOENT)
    return durable_files::cannot(from, "renamed");
  // Also if the folder is missing: an earlier process may have died between these two steps.
  return files_.sync_directory(path_);
}

status shard_directory::erase(group_id group) const {
  const auto erased = path_of(group) += erased_extension;
  std::error_code ignored;
  std::filesystem::remove_all(erased, ignored);
  if (auto failed = rename_folder(group, erased))
    return failed;
  // What cannot be deleted now is left to the next start.
  std::filesystem::remove_all(erased, ignored);
  return std::nullopt;
}

status shard_directory::set_aside(group_id group) const {
  std::error_code ignored;
  for (unsigned number = 1;; ++number)
    if (const auto to = path_of(group) += set_aside_mark + std::to_string(number);
        !std::filesystem::exists(to, ignored))
      return rename_folder(group, to);
}

std::string shard_directory::clone_name(group_id child) {
  return std::to_string(child.value) + clone_mark;
}

status shard_directory::finish_clone(group_id parent, group_id child) const {
  std::error_code ignored;
  std::filesystem::remove_all(path_of(child), ignored);
  const auto from = clone_path(parent, child);
  if (files_.calls().rename(from, path_of(child)) != 0)
    return durable_files::cannot(from, "renamed");
  return files_.sync_directory(path_);
}

std::uint64_t shard_directory::bytes_shared(group_id group) const {
  std::uint64_t shared = 0;
  for (const auto& file : linked_files_in(path_of(group)))
    shared += file.bytes - file.bytes / file.links;
  return shared;
}

std::vector<std::filesystem::path> shard_directory::stores() const {
  return entries_named(path_, [](const std::string& name) {
    return name.find_first_not_of("0123456789") == std::string::npos;
  });
}

std::size_t shard_directory::count() const {
  return stores().size();
}

std::size_t shard_directory::count_set_aside() const {
  const auto is_set_aside = [](const std::string& name) { return name.contains(set_aside_mark); };
  return entries_named(path_, is_set_aside).size();
}

void shard_directory::remove_leftovers() const {
  // RocksDB appends ".tmp" to the name of an unfinished checkpoint.
  const auto is_leftover = [](const std::string& name) {
    return name.ends_with(erased_extension) || name.contains(clone_mark);
  };
  std::error_code ignored;
  for (const auto& folder : entries_named(path_, is_leftover))
    std::filesystem::remove_all(folder, ignored);
}

}  // namespace quorate
