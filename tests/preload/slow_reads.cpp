// SPDX-License-Identifier: BSD-3-Clause
// A slow disk: loaded into a node before the C library, it limits reads of blob files and tables to 1 MB a second for as long
// as the file exists that QUORATE_SLOW_READS names. A number in it gives each read that many milliseconds instead.
// With ".sst" or ".blob" in it, only such files are slow, and their reads wait until it is deleted.
// Not part of the product.
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <fstream>
#include <string>
#include <string_view>

namespace {

void delay_read(const char* flag, int descriptor, size_t bytes) {
  std::array<char, 4096> path{};
  const auto link = "/proc/self/fd/" + std::to_string(descriptor);
  if (::readlink(link.c_str(), path.data(), path.size() - 1) < 0)
    return;
  const std::string_view name{path.data()};
  if (!name.ends_with(".blob") && !name.ends_with(".sst"))
    return;
  std::string setting;
  std::ifstream{flag} >> setting;
  if (!setting.starts_with('.')) {
    const auto milliseconds = std::strtoul(setting.c_str(), nullptr, 10);
    ::usleep(static_cast<useconds_t>(milliseconds > 0 ? milliseconds * 1000 : bytes));
    return;
  }
  while (name.ends_with(setting) && ::access(flag, F_OK) == 0)
    ::usleep(10'000);
}

}  // namespace

extern "C" ssize_t pread(int descriptor, void* to, size_t bytes, off_t at) {
  if (const auto* flag = std::getenv("QUORATE_SLOW_READS"); flag != nullptr && ::access(flag, F_OK) == 0)
    delay_read(flag, descriptor, bytes);
  return ::syscall(SYS_pread64, descriptor, to, bytes, at);
}

extern "C" ssize_t pread64(int descriptor, void* to, size_t bytes, off64_t at) {
  return pread(descriptor, to, bytes, at);
}
