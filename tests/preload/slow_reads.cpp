// SPDX-License-Identifier: BSD-3-Clause
// A slow disk: loaded into a node before the C library, it limits reads of blob files and tables to 1 MB a second for as long
// as the file exists that QUORATE_SLOW_READS names. A number in it gives each read that many milliseconds instead.
// Not part of the product.
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <fstream>
#include <string>
#include <string_view>

namespace {

bool is_slow(int descriptor) {
  const auto* flag = std::getenv("QUORATE_SLOW_READS");
  if (flag == nullptr || ::access(flag, F_OK) != 0)
    return false;
  std::array<char, 4096> path{};
  const auto link = "/proc/self/fd/" + std::to_string(descriptor);
  if (::readlink(link.c_str(), path.data(), path.size() - 1) < 0)
    return false;
  const std::string_view name{path.data()};
  return name.ends_with(".blob") || name.ends_with(".sst");
}

}  // namespace

extern "C" ssize_t pread(int descriptor, void* to, size_t bytes, off_t at) {
  if (is_slow(descriptor)) {
    useconds_t milliseconds = 0;
    if (const auto* flag = std::getenv("QUORATE_SLOW_READS"))
      std::ifstream{flag} >> milliseconds;
    ::usleep(milliseconds > 0 ? milliseconds * 1000 : static_cast<useconds_t>(bytes));
  }
  return ::syscall(SYS_pread64, descriptor, to, bytes, at);
}

extern "C" ssize_t pread64(int descriptor, void* to, size_t bytes, off64_t at) {
  return pread(descriptor, to, bytes, at);
}
