// SPDX-License-Identifier: BSD-3-Clause
// Replaces a file so that readers and crashes see either the old content or the new.
#pragma once

#include <sys/types.h>

#include <filesystem>
#include <string_view>

namespace quorate {

/// A file that gets its name in `commit`. The destructor discards it otherwise. All functions throw std::system_error.
/// Durability: the content and the directory entry are synced when `commit` returns.
class atomic_file {
public:
  /// Writes to `path` + `suffix`, in place of any such file. Without a suffix, the file has no name if the file system
  /// allows that, so that not even SIGKILL leaves it behind, and otherwise a random one.
  atomic_file(std::filesystem::path path, mode_t mode, std::string_view suffix = {});
  ~atomic_file();
  atomic_file(const atomic_file&) = delete;
  atomic_file& operator=(const atomic_file&) = delete;

  void write(std::string_view bytes);
  /// Empties the file.
  void start_over();
  void commit();

private:
  void require(bool succeeded) const;

  std::filesystem::path path_;
  std::filesystem::path temporary_;
  bool has_temporary_name_ = false;
  int descriptor_ = -1;
};

/// Makes the directory entry of `path` durable. Throws std::system_error.
void sync_parent_of(const std::filesystem::path& path);

}  // namespace quorate
