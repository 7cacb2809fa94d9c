// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/log/log_file.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>

namespace quorate {

int log_file::open() {
  const auto file = ::open(path_.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, S_IRUSR | S_IWUSR);
  struct stat about = {};
  before_ = file >= 0 && ::fstat(file, &about) == 0 ? static_cast<std::uint64_t>(about.st_size) : 0;
  return file;
}

int log_file::renew(std::uint64_t written) {
  if (moved_) {
    const auto anew = open();
    moved_ = anew < 0;  // the next line tries again
    return anew;
  }
  if (before_ + written < most_)
    return -1;
  // Before anything is moved: else each line would move the older ones on while there can be no new one.
  const auto fresh = path_ + ".new";
  const auto next =
      ::open(fresh.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_TRUNC | O_CLOEXEC, S_IRUSR | S_IWUSR);
  if (next < 0)
    // In a folder that is not ours it begins anew in its place; where something has run out, it goes on.
    return (errno == EACCES || errno == EPERM || errno == EROFS) && ::truncate(path_.c_str(), 0) == 0 ? open()
                                                                                                      : -1;
  for (auto number = files_max - 1; number > 0; --number) {
    const auto from = number == 1 ? path_ : path_ + "." + std::to_string(number - 1);
    static_cast<void>(std::rename(from.c_str(), (path_ + "." + std::to_string(number)).c_str()));
  }
  static_cast<void>(std::rename(fresh.c_str(), path_.c_str()));
  before_ = 0;
  return next;
}

}  // namespace quorate
