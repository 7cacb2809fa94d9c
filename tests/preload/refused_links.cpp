// SPDX-License-Identifier: BSD-3-Clause
// For LD_PRELOAD: link() fails with the errno in the file that QUORATE_LINK_ERRNO_FILE names, while that file exists.
#include <fcntl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdlib>

extern "C" int link(const char* from, const char* to) noexcept {
  const char* control = std::getenv("QUORATE_LINK_ERRNO_FILE");
  const int file = control != nullptr ? ::open(control, O_RDONLY | O_CLOEXEC) : -1;
  if (file < 0)
    return static_cast<int>(::syscall(SYS_linkat, AT_FDCWD, from, AT_FDCWD, to, 0));
  std::array<char, 8> text{};
  const auto length = ::read(file, text.data(), text.size() - 1);
  ::close(file);
  errno = length > 0 ? static_cast<int>(std::strtol(text.data(), nullptr, 10)) : EPERM;
  return -1;
}
