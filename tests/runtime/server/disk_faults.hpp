// SPDX-License-Identifier: BSD-3-Clause
// Makes the kernel fail the file operations of a node in this process.
#pragma once

#include <fcntl.h>
#include <unistd.h>

#include <chrono>
#include <filesystem>
#include <string>
#include <thread>

namespace quorate::testing {

/// Replaces the descriptor of every regular file that this process has open below `directory` and whose name ends in `suffix`.
/// The new one is for `substitute`, or else for the same file, opened with `flags`. Returns the number of files.
inline int reopen_files_below(const std::filesystem::path& directory, int flags, std::string_view suffix = {},
                              const char* substitute = nullptr) {
  const auto prefix = std::filesystem::canonical(directory).string() + "/";
  auto count = 0;
  for (const auto& entry : std::filesystem::directory_iterator{"/proc/self/fd"}) {
    std::error_code closed;
    const auto file = std::filesystem::read_symlink(entry, closed);
    if (closed || !file.string().starts_with(prefix) || !file.string().ends_with(suffix) ||
        !std::filesystem::is_regular_file(file, closed))
      continue;
    const auto other = ::open(substitute != nullptr ? substitute : file.c_str(), flags | O_CLOEXEC);
    count += other >= 0 && ::dup3(other, std::stoi(entry.path().filename()), O_CLOEXEC) >= 0 ? 1 : 0;
    ::close(other);
  }
  return count;
}

inline int break_writes_below(const std::filesystem::path& directory) {
  return reopen_files_below(directory, O_RDONLY);
}

inline int break_reads_below(const std::filesystem::path& directory) {
  return reopen_files_below(directory, O_WRONLY, ".sst") + reopen_files_below(directory, O_WRONLY, ".blob");
}

/// Reads of the open table and blob files return zeros, while the files stay intact.
inline int garble_reads_below(const std::filesystem::path& directory) {
  return reopen_files_below(directory, O_RDONLY, ".sst", "/dev/zero") +
         reopen_files_below(directory, O_RDONLY, ".blob", "/dev/zero");
}

/// Polls for up to a minute.
template <class Condition>
bool eventually(const Condition& condition) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes{1};
  while (!condition()) {
    if (std::chrono::steady_clock::now() > deadline)
      return false;
    std::this_thread::sleep_for(std::chrono::milliseconds{5});
  }
  return true;
}

}  // namespace quorate::testing
