// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/damaged_files.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr std::string_view damaged_prefix = "damaged-";

bool is_unfinished_folder(const std::filesystem::path& folder) {
  return folder == durable_files::unfinished(std::filesystem::path{folder}.replace_extension());
}

bool is_database_file(const std::string& name) {
  return name == "CURRENT" || name == "IDENTITY" || name.starts_with("MANIFEST-") ||
         name.starts_with("OPTIONS-") || name.ends_with(".sst") || name.ends_with(".blob") ||
         name.ends_with(".log");
}

}  // namespace

std::vector<std::filesystem::path> damaged_files::folders() const {
  std::vector<std::filesystem::path> found;
  std::error_code error;
  for (std::filesystem::directory_iterator it{state_, error}, end; !error && it != end; it.increment(error))
    if (it->path().filename().string().starts_with(damaged_prefix))
      found.push_back(it->path());
  return found;
}

bool damaged_files::interrupted() const {
  return std::ranges::any_of(folders(), is_unfinished_folder);
}

status damaged_files::set_aside(boot_id boot, const std::function<status()>& create_replacement) const {
  const auto existing = folders();
  const auto resumed = std::ranges::find_if(existing, is_unfinished_folder);
  const auto folder =
      resumed != existing.end()
          ? *resumed
          : durable_files::unfinished(state_ / (std::string{damaged_prefix} + std::to_string(boot.value)));
  auto failed = files_.make_directories(folder);
  // An earlier process may have died before the folder's name was durable.
  if (!failed)
    failed = files_.sync_directory(state_);
  if (!failed)
    failed = move_into(folder);
  if (!failed)
    failed = create_replacement();
  if (failed)
    return failed;
  if (files_.calls().rename(folder, std::filesystem::path{folder}.replace_extension()) != 0)
    return durable_files::cannot(folder, "renamed");
  return files_.sync_directory(state_);
}

status damaged_files::move_into(const std::filesystem::path& folder) const {
  std::vector<std::string> names;
  std::error_code error;
  for (std::filesystem::directory_iterator it{state_, error}, end; !error && it != end; it.increment(error))
    if (auto name = it->path().filename().string(); is_database_file(name))
      names.push_back(std::move(name));
  if (error)
    return failure{errc::io_failed, state_.string() + " cannot be read: " + error.message()};
  for (const auto& name : names) {
    // A name that is taken belongs to a replacement that was interrupted.
    if (std::filesystem::exists(folder / name, error)) {
      if (auto failed = files_.remove(state_ / name))
        return failed;
    } else if (files_.calls().rename(state_ / name, folder / name) != 0) {
      return durable_files::cannot(state_ / name, "moved");
    }
  }
  if (auto failed = files_.sync_directory(folder))
    return failed;
  return files_.sync_directory(state_);
}

void damaged_files::discard_if_in_the_way(std::uint64_t reserve) const {
  std::uint64_t bytes = 0;
  std::error_code error;
  for (const auto& folder : folders())
    for (std::filesystem::directory_iterator it{folder, error}, end; !error && it != end; it.increment(error))
      if (const auto size = it->file_size(error); !error)
        bytes += size;
  if (bytes > 0 && std::filesystem::space(state_, error).available < bytes + reserve)
    discard();
}

void damaged_files::discard() const {
  std::error_code ignored;
  for (const auto& folder : folders())
    std::filesystem::remove_all(folder, ignored);
}

}  // namespace quorate
