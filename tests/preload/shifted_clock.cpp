// SPDX-License-Identifier: BSD-3-Clause
// A wrong calendar clock: loaded into a node before the C library, it adds as many seconds as the file that
// QUORATE_CLOCK_SHIFT names holds at that moment, in eight bytes. Not part of the product.
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cstdint>
#include <cstdlib>
#include <ctime>

namespace {

const volatile std::int64_t* shift_s = nullptr;

[[gnu::constructor]] void map_shift() {
  const auto* path = std::getenv("QUORATE_CLOCK_SHIFT");
  const auto file = path == nullptr ? -1 : ::open(path, O_RDONLY | O_CLOEXEC);
  if (file < 0)
    return;
  if (auto* mapped = ::mmap(nullptr, sizeof *shift_s, PROT_READ, MAP_SHARED, file, 0); mapped != MAP_FAILED)
    shift_s = static_cast<const volatile std::int64_t*>(mapped);
  ::close(file);
}

}  // namespace

extern "C" int clock_gettime(clockid_t clock, timespec* now) noexcept {
  const auto result = static_cast<int>(::syscall(SYS_clock_gettime, clock, now));
  if (result == 0 && shift_s != nullptr && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE))
    now->tv_sec += *shift_s;
  return result;
}

extern "C" time_t time(time_t* copy) noexcept {
  timespec now{};
  clock_gettime(CLOCK_REALTIME, &now);
  if (copy != nullptr)
    *copy = now.tv_sec;
  return now.tv_sec;
}
