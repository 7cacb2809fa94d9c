// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/log/crash_report.hpp"

#include "actors/execution_scope.hpp"
#include "actors/handler_guard.hpp"
#include "actors/terminate_scope.hpp"

#include <sys/mman.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstring>

namespace quorate {

namespace {

/// The signal stack of one thread, unless the program or a sanitizer has given it one.
class signal_stack {
public:
  signal_stack() noexcept {
    stack_t current{};
    if (::sigaltstack(nullptr, &current) != 0 || (current.ss_flags & SS_DISABLE) == 0)
      return;
    memory_ = ::mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);
    if (memory_ != MAP_FAILED)
      set(0);
  }
  ~signal_stack() {
    if (memory_ == MAP_FAILED)
      return;
    set(SS_DISABLE);
    ::munmap(memory_, bytes);
  }
  signal_stack(const signal_stack&) = delete;
  signal_stack& operator=(const signal_stack&) = delete;

private:
  static constexpr std::size_t bytes = std::size_t{256} << 10;

  void set(int flags) const noexcept {
    stack_t stack{};
    stack.ss_sp = memory_;
    stack.ss_size = bytes;
    stack.ss_flags = flags;
    ::sigaltstack(&stack, nullptr);
  }

  void* memory_ = MAP_FAILED;
};

void create_signal_stack() noexcept {
  thread_local const signal_stack own;
}

std::array<struct sigaction, NSIG> actions_before_report;

void write_crash_line(int signal) noexcept {
  std::array<char, execution_scope::text_bytes_max> buffer;
  const auto execution = execution_scope::describe(buffer);
  if (execution.empty())
    return;
  std::array<char, execution_scope::text_bytes_max + 128> line;
  std::size_t size = 0;
  for (const auto part : std::array<std::string_view, 4>{"quorate: ", ::sigdescr_np(signal), execution, "\n"})
    size += part.copy(line.data() + size, line.size() - size);
  [[maybe_unused]] const auto written = ::write(STDERR_FILENO, line.data(), size);
}

void report_crash(int signal, siginfo_t* info, void* context) {
  const auto error = errno;
  handler_guard::mark_crash();
  write_crash_line(signal);
  errno = error;
  const auto& before = actions_before_report[static_cast<std::size_t>(signal)];
  const auto is_function = before.sa_handler != SIG_DFL && before.sa_handler != SIG_IGN;
  if (!is_function || (static_cast<unsigned>(before.sa_flags) & SA_RESETHAND) != 0) {
    // The signal stays pending until this function returns.
    ::sigaction(signal, &before, nullptr);
    ::raise(signal);
  } else if ((before.sa_flags & SA_SIGINFO) != 0) {
    before.sa_sigaction(signal, info, context);
  } else {
    before.sa_handler(signal);
  }
}

}  // namespace

void use_signal_stacks() noexcept {
  execution_scope::prepare_threads_with(&create_signal_stack);
}

void install_crash_report() noexcept {
  static std::atomic<bool> installed = false;
  if (installed.exchange(true))
    return;
  terminate_scope::install_handler();
  use_signal_stacks();
  struct sigaction action = {};
  action.sa_sigaction = &report_crash;
  action.sa_flags = SA_SIGINFO | SA_ONSTACK;
  sigemptyset(&action.sa_mask);
  for (const auto signal : {SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGTRAP, SIGABRT})
    ::sigaction(signal, &action, &actions_before_report[static_cast<std::size_t>(signal)]);
}

}  // namespace quorate
