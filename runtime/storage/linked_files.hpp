// SPDX-License-Identifier: BSD-3-Clause
// The table and blob files that a store shares with others through hard links.
#pragma once

#include <array>
#include <cerrno>
#include <cstdint>
#include <filesystem>
#include <vector>

namespace quorate {

struct linked_file {
  std::uint64_t inode = 0;
  std::uint64_t bytes = 0;
  std::uint64_t links = 0;  ///< at least 2
};

/// Lists the directory. Rewriting one of these files takes new space, and frees none until its last link is gone.
[[nodiscard]] std::vector<linked_file> linked_files_in(const std::filesystem::path& directory);

/// Tries a link in the directory of a database. If it is refused, a checkpoint copies the files instead.
[[nodiscard]] bool has_hard_links(const std::filesystem::path& directory);

/// The values of errno with which a file system refuses hard links.
inline constexpr std::array link_refusals{EPERM, EXDEV, EOPNOTSUPP, ENOSYS, EMLINK};

}  // namespace quorate
