// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/linked_files.hpp"

#include "runtime/storage/file_list.hpp"

#include <sys/stat.h>

#include <algorithm>

namespace quorate {

std::vector<linked_file> linked_files_in(const std::filesystem::path& directory) {
  std::vector<linked_file> linked;
  std::error_code error;
  for (std::filesystem::directory_iterator entry{directory, error}, end; !error && entry != end;
       entry.increment(error))
    if (struct stat file{}; is_data_file(entry->path().filename().string()) &&
                            ::stat(entry->path().c_str(), &file) == 0 && file.st_nlink > 1)
      linked.push_back({file.st_ino, static_cast<std::uint64_t>(file.st_size), file.st_nlink});
  return linked;
}

bool has_hard_links(const std::filesystem::path& directory) {
  const auto probe = directory / "link-probe";
  std::error_code error;
  std::filesystem::create_hard_link(directory / "CURRENT", probe, error);
  std::error_code ignored;
  std::filesystem::remove(probe, ignored);
  return std::ranges::count(link_refusals, error.value()) == 0;
}

}  // namespace quorate
