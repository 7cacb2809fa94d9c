// SPDX-License-Identifier: BSD-3-Clause
// A hung disk: loaded into a node before the C library, it blocks writes for as long as the file that QUORATE_HUNG_WRITES
// names holds a part of their path. A write that blocks creates that file's name with ".hit". Not part of the product.
#include <fcntl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <fstream>
#include <string>

namespace {

void hang(int descriptor) {
  const auto* control = std::getenv("QUORATE_HUNG_WRITES");
  if (control == nullptr || ::access(control, F_OK) != 0)
    return;
  std::array<char, 4096> path{};
  const auto link = "/proc/self/fd/" + std::to_string(descriptor);
  std::string part;
  if (::readlink(link.c_str(), path.data(), path.size() - 1) < 0 ||
      !std::getline(std::ifstream{control}, part) || std::string{path.data()}.find(part) == std::string::npos)
    return;
  ::close(::creat((control + std::string{".hit"}).c_str(), 0600));
  while (::access(control, F_OK) == 0)
    ::usleep(10'000);
}

}  // namespace

extern "C" ssize_t write(int descriptor, const void* from, size_t bytes) {
  hang(descriptor);
  return ::syscall(SYS_write, descriptor, from, bytes);
}

extern "C" ssize_t pwrite(int descriptor, const void* from, size_t bytes, off_t at) {
  hang(descriptor);
  return ::syscall(SYS_pwrite64, descriptor, from, bytes, at);
}

extern "C" ssize_t pwrite64(int descriptor, const void* from, size_t bytes, off64_t at) {
  return pwrite(descriptor, from, bytes, at);
}
