// SPDX-License-Identifier: BSD-3-Clause
// A library for LD_PRELOAD that stops the clocks of a process, so that its work does not depend on its speed.
//
// QUORATE_CLOCK_FIFO names a FIFO of 64-bit integers. Each advances the time by that many nanoseconds; a negative one calls
// `quorate_profile_boundary` instead. Condition variables, epoll and one-shot timerfds follow this time. Other absolute
// deadlines never pass, because the clocks start far in the future. Other relative ones pass in real time.
#include <fcntl.h>
#include <pthread.h>
#include <sys/epoll.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <mutex>
#include <thread>

/// Callgrind is told to begin a new profile at each call.
extern "C" [[gnu::noinline]] void quorate_profile_boundary() {
  asm volatile("");
}

namespace {

constexpr std::int64_t second_ns = 1'000'000'000;
constexpr std::int64_t year_s = 365LL * 24 * 3600;
constexpr itimerspec long_ago{{0, 0}, {0, 1}};
constexpr itimerspec never{};

/// A thread that waits for `condition`, or a timerfd. The slot is free while its deadline is 0.
struct alarm_slot {
  std::int64_t deadline_ns = 0;
  pthread_cond_t* condition = nullptr;
  int timer = -1;
};

std::atomic<std::int64_t> elapsed_ns = 0;
std::mutex alarms_mutex;
/// Of a fixed size, because the allocations of the process are being counted.
std::array<alarm_slot, 256> alarms;

[[noreturn]] void die(const char* why) {
  std::fprintf(stderr, "manual_clock: %s\n", why);
  std::abort();
}

std::int64_t start_s(clockid_t clock) {
  return (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE ? 100 : 10) * year_s;
}

std::int64_t since_start_ns(clockid_t clock, const timespec& time) {
  const auto seconds = time.tv_sec - start_s(clock);
  return seconds > year_s ? INT64_MAX : seconds * second_ns + time.tv_nsec;
}

/// Returns the slot of this timerfd, or with -1 a free one. \pre `alarms_mutex` is locked
alarm_slot& slot_of(int timer) {
  if (timer >= 0)
    for (auto& slot : alarms)
      if (slot.timer == timer)
        return slot;
  for (auto& slot : alarms)
    if (slot.deadline_ns == 0)
      return slot;
  die("too many threads and timers wait; enlarge `alarms`");
}

void advance(std::int64_t step_ns) {
  const std::lock_guard lock{alarms_mutex};
  const auto now_ns = elapsed_ns += step_ns;
  for (auto& slot : alarms) {
    if (slot.deadline_ns == 0 || slot.deadline_ns > now_ns)
      continue;
    if (slot.condition != nullptr) {
      // A thread that has not begun to wait yet is woken by the next step.
      ::pthread_cond_broadcast(slot.condition);
    } else {
      ::syscall(SYS_timerfd_settime, slot.timer, TFD_TIMER_ABSTIME, &long_ago, nullptr);
      slot.deadline_ns = INT64_MAX;
    }
  }
}

void follow_fifo(int fifo) {
  sigset_t all;
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_BLOCK, &all, nullptr);
  for (std::int64_t value = 0; ::read(fifo, &value, sizeof value) == sizeof value;)
    if (value < 0)
      quorate_profile_boundary();
    else
      advance(value);
  // The benchmark has ended, so the process would wait forever.
  std::_Exit(1);
}

[[gnu::constructor]] void start_following() {
  const auto* path = std::getenv("QUORATE_CLOCK_FIFO");
  const auto fifo = path != nullptr ? ::open(path, O_RDONLY | O_CLOEXEC) : -1;
  if (fifo < 0)
    die("QUORATE_CLOCK_FIFO must name a readable FIFO");
  std::thread{follow_fifo, fifo}.detach();
}

}  // namespace

extern "C" {

int clock_gettime(clockid_t clock, timespec* time) noexcept {
  const auto now_ns = elapsed_ns.load();
  *time = {start_s(clock) + now_ns / second_ns, now_ns % second_ns};
  return 0;
}

int pthread_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex, clockid_t clock,
                           const timespec* deadline) {
  const auto deadline_ns = since_start_ns(clock, *deadline);
  std::unique_lock lock{alarms_mutex};
  if (deadline_ns <= elapsed_ns)
    return ETIMEDOUT;
  auto& slot = slot_of(-1);
  slot = {deadline_ns, condition};
  lock.unlock();
  const auto result = ::pthread_cond_wait(condition, mutex);
  lock.lock();
  slot = {};
  return deadline_ns <= elapsed_ns ? ETIMEDOUT : result;
}

int timerfd_settime(int timer, int flags, const itimerspec* value, itimerspec* old) noexcept {
  const auto& time = value->it_value;
  const std::lock_guard lock{alarms_mutex};
  auto deadline_ns = INT64_MAX;
  if (time.tv_sec != 0 || time.tv_nsec != 0)
    deadline_ns = (flags & TFD_TIMER_ABSTIME) != 0 ? since_start_ns(CLOCK_MONOTONIC, time)
                                                   : elapsed_ns + time.tv_sec * second_ns + time.tv_nsec;
  const auto is_due = deadline_ns <= elapsed_ns;
  slot_of(timer) = {is_due ? INT64_MAX : deadline_ns, nullptr, timer};
  return static_cast<int>(
      ::syscall(SYS_timerfd_settime, timer, TFD_TIMER_ABSTIME, is_due ? &long_ago : &never, old));
}

int epoll_wait(int poll, epoll_event* events, int events_max, int timeout_ms) {
  constexpr int check_every_ms = 200;
  // A loop may poll until the time is strictly after a deadline.
  if (timeout_ms == 0)
    ++elapsed_ns;
  if (timeout_ms <= 0)
    return ::epoll_pwait(poll, events, events_max, timeout_ms, nullptr);
  const auto deadline_ns = elapsed_ns + timeout_ms * (second_ns / 1'000);
  auto ready = 0;
  while (ready == 0 && elapsed_ns < deadline_ns)
    ready = ::epoll_pwait(poll, events, events_max, check_every_ms, nullptr);
  return ready;
}

}  // extern "C"
