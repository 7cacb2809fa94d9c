// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/volume_check.hpp"

#include <mntent.h>

#include <algorithm>
#include <array>
#include <memory>
#include <set>

namespace quorate {

namespace {

/// Returns the mount points in a file with the format of fstab(5).
std::set<std::filesystem::path> mount_points_in(const char* table) {
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file{::setmntent(table, "re"), ::endmntent};
  std::set<std::filesystem::path> points;
  std::array<char, 16'384> line;
  std::error_code ignored;
  for (mntent entry{};
       file && ::getmntent_r(file.get(), &entry, line.data(), static_cast<int>(line.size())) != nullptr;)
    if (entry.mnt_dir[0] == '/')
      points.insert((std::filesystem::path{entry.mnt_dir} / "").lexically_normal().parent_path());
  return points;
}

std::filesystem::path whole_path(const std::filesystem::path& path, std::error_code& error) {
  namespace fs = std::filesystem;
  return (fs::weakly_canonical(fs::absolute(path, error), error) / "").lexically_normal().parent_path();
}

}  // namespace

status check_mounts(const std::filesystem::path& path, const char* fstab) {
  namespace fs = std::filesystem;
  std::error_code error;
  const auto whole = whole_path(path, error);
  // Opening the directory reports what cannot be read.
  if (error || (fs::exists(whole, error) && !fs::is_empty(whole, error)) || error)
    return std::nullopt;
  const auto mounted = mount_points_in("/proc/self/mounts");
  for (const auto& point : mount_points_in(fstab))
    if (std::ranges::starts_with(whole, point) && point != "/" && !mounted.empty() &&
        !mounted.contains(fs::weakly_canonical(point, error)))
      return failure{errc::bad_config, "the data directory " + path.string() + " is empty, and " +
                                           point.string() + " is in " + fstab +
                                           " but not mounted; mount it first"};
  return std::nullopt;
}

status check_volume(const std::filesystem::path& path) {
  if (auto failed = check_mounts(path))
    return failed;
  std::error_code error;
  const auto whole = whole_path(path, error);
  if (!error && path.is_absolute() && !std::filesystem::exists(whole.parent_path(), error) && !error)
    return failure{errc::bad_config,
                   "the data directory " + path.string() + " cannot be created, because " +
                       whole.parent_path().string() +
                       " does not exist; mount its volume, or for a new node create it with mkdir -p"};
  return std::nullopt;
}

}  // namespace quorate
