// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/log/last_line.hpp"

#include "actors/ensure.hpp"
#include "actors/execution_scope.hpp"
#include "actors/handler_guard.hpp"
#include "actors/sanitized.hpp"
#include "runtime/base/log/crash_report.hpp"
#include "runtime/base/log/library_output.hpp"
#include "runtime/base/log/log_writer.hpp"
#include "runtime/base/log/time_stamp.hpp"

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <exception>
#include <new>
#include <string>
#include <system_error>

namespace quorate {

namespace {

constexpr int could_not_go_on = 1;
constexpr int signal_exit_base = 128;
constexpr int log_waits_max_ms = 500;
constexpr int line_waits_max_ms = 200;
constexpr std::size_t name_bytes_max = 253;
constexpr std::size_t detail_bytes_max = 1024;

// Only what a signal handler may touch: plain memory and lock-free atomics.
std::atomic<int> descriptor{STDERR_FILENO};
std::array<char, name_bytes_max> name_bytes;
std::atomic<std::size_t> name_size{0};
std::atomic<bool> named{false};
std::atomic<pid_t> ending{0};  ///< the thread that ends the process
std::atomic<bool> exit_expected{false};
std::atomic<void (*)(int) noexcept> crash_restart{nullptr};

/// A line in memory of its own; what does not fit is left out.
class short_line {
public:
  void add(std::string_view text) noexcept {
    for (const auto c : text)
      if (size_ < bytes_.size() - 1)
        bytes_[size_++] = static_cast<unsigned char>(c) < 0x20 || c == 0x7f ? '?' : c;
  }
  std::string_view finish() noexcept {
    bytes_[size_++] = '\n';
    return {bytes_.data(), size_};
  }

private:
  std::array<char, 2048> bytes_;
  std::size_t size_ = 0;
};

void wait_for_log() noexcept {
  constexpr int step_ms = 5;
  for (int waited = 0; log_writer::is_behind() && waited < log_waits_max_ms; waited += step_ms) {
    const timespec step{0, step_ms * 1'000'000};
    ::nanosleep(&step, nullptr);
  }
}

/// Gives up where nobody takes it in time: the process has to end. What is written at once fits into a pipe that
/// poll calls writable.
void write_out(std::string_view text) noexcept {
  const auto fd = descriptor.load();
  while (!text.empty()) {
    pollfd out{fd, POLLOUT, 0};
    if (::poll(&out, 1, line_waits_max_ms) < 1)
      return;
    const auto done = ::write(fd, text.data(), text.size());
    if (done < 0 && errno != EINTR)
      return;
    text.remove_prefix(done > 0 ? static_cast<std::size_t>(done) : 0);
  }
}

/// With `crash`, the line ends with the command or query that this thread is executing.
void say(std::string_view why, std::string_view detail, line_form form, bool crash = false) noexcept {
  wait_for_log();
  short_line line;
  if (form == line_form::of_log && named.load()) {
    timespec now{};
    ::clock_gettime(CLOCK_REALTIME, &now);
    line.add(time_stamp{now}.text());
    line.add(" E ");
    line.add({name_bytes.data(), name_size.load()});
    line.add(" node ");
  } else {
    line.add("node_runtime: ");
  }
  line.add(why);
  std::array<char, execution_scope::text_bytes_max> buffer;
  const auto execution = crash ? execution_scope::describe(buffer) : std::string_view{};
  line.add(execution.empty() ? detail : detail.substr(0, detail_bytes_max));
  line.add(execution);
  write_out(line.finish());
}

/// True for one thread only, the first; the others never come back.
void claim_the_end() noexcept {
  const auto self = ::gettid();
  pid_t nobody = 0;
  if (ending.compare_exchange_strong(nobody, self))
    return;
  if (nobody == self)  // saying why has failed in its turn
    ::_exit(could_not_go_on);
  for (;;)
    ::pause();
}

/// Returns if the process has to end after all.
void restart_if_blamed(int signal) noexcept {
  if (auto* restart = crash_restart.load(); restart != nullptr && crash_notes::has_new_crash())
    restart(signal);
}

/// Without a `signal`, the exit code is 1.
[[noreturn]] void end_after_crash(std::string_view why, std::string_view detail = {},
                                  int signal = 0) noexcept {
  handler_guard::mark_crash();
  claim_the_end();
  say(why, detail, line_form::of_log, true);
  restart_if_blamed(signal);
  if (signal != 0)
    end_by_signal(signal);
  ::_exit(could_not_go_on);
}

/// Ends the process, and adds what a library has printed just before.
[[noreturn]] void end_for_library(std::string_view why, int signal = 0) noexcept {
  std::array<char, detail_bytes_max> said;
  const auto size = take_library_output(said.data(), said.size());
  end_after_crash(why, {said.data(), size}, signal);
}

void out_of_memory() {
  // A query changes nothing, so it may fail alone.
  if (execution_scope::in_query())
    throw std::bad_alloc{};
  end_after_crash("out of memory");
}

[[noreturn]] void terminated() noexcept {
  try {
    if (const auto error = std::current_exception())
      std::rethrow_exception(error);
  } catch (const std::bad_alloc&) {
    end_after_crash("out of memory");
  } catch (const std::system_error& e) {
    if (e.code() == std::errc::resource_unavailable_try_again)
      end_process("cannot create a thread: ", e.what());
    end_after_crash("unexpected error: ", e.what());
  } catch (const std::exception& e) {
    end_after_crash("unexpected error: ", e.what());
  } catch (...) {
    end_after_crash("unexpected error of unknown type");
  }
  end_for_library("std::terminate was called: ");
}

void aborted(int) {
  end_for_library("a library aborted: ", SIGABRT);
}

void used_up_time(int) {
  end_process("CPU time limit (RLIMIT_CPU) exceeded");
}

void broken(std::string_view condition, std::string_view place, const std::string& message) {
  std::string where{place};
  where += ": " + message + " (" + std::string{condition} + ")";
  end_after_crash("broken invariant at ", where);
}

std::atomic<const char*> late_line{""};
std::atomic<int> late_code{0};

void is_late(int) {
  claim_the_end();
  say(late_line.load(), {}, line_form::of_log);
  ::_exit(late_code.load());
}

void exited() {
  if (!exit_expected.load())
    end_for_library("a library terminated the process: ");
}

/// Says so, and lets the signal end the process, so that there is a core file where the system keeps these.
void crashed(int signal, siginfo_t* info, void*) {
  // SIGQUIT comes from outside, and reaches any thread.
  if (signal != SIGQUIT)
    handler_guard::mark_crash();
  // Says it once, whatever crashes while it does.
  if (pid_t first = 0; ending.compare_exchange_strong(first, ::gettid())) {
    say("terminated by signal: ", ::sigdescr_np(signal), line_form::of_log, true);
    if (signal != SIGQUIT)
      restart_if_blamed(signal);
  } else if (first != ::gettid() && signal != SIGQUIT) {
    claim_the_end();  // the first thread may be about to restart the process
  }
  // The kernel drops a raised signal for process 1 of a container. Only a faulting instruction, which runs
  // again after this handler, ends that process.
  const auto recurs = info->si_code > 0 && (signal == SIGSEGV || signal == SIGILL || signal == SIGFPE ||
                                            (signal == SIGBUS && info->si_code != BUS_MCEERR_AO));
  if (!recurs)
    end_by_signal(signal);
  std::signal(signal, SIG_DFL);
}

void handle(int signal, void (*handler)(int)) noexcept {
  struct sigaction action = {};
  action.sa_handler = handler;
  sigemptyset(&action.sa_mask);
  ::sigaction(signal, &action, nullptr);
}

}  // namespace

void last_lines_to(int fd, std::string_view node) noexcept {
  named = false;
  const auto size = std::min(node.size(), name_bytes.size());
  std::copy_n(node.begin(), size, name_bytes.begin());
  name_size = size;
  descriptor = fd;
  named = true;
}

void end_process(std::string_view why, std::string_view detail) noexcept {
  claim_the_end();
  say(why, detail, line_form::of_log);
  restart_if_blamed(0);
  ::_exit(could_not_go_on);
}

void on_handler_crash(void (*restart)(int signal) noexcept) noexcept {
  crash_restart = restart;
}

void end_by_signal(int signal) noexcept {
  std::signal(signal, SIG_DFL);
  sigset_t only;
  sigemptyset(&only);
  sigaddset(&only, signal);
  ::pthread_sigmask(SIG_UNBLOCK, &only, nullptr);
  ::raise(signal);
  ::_exit(signal_exit_base + signal);  // process 1 of a container gets here
}

void replace_process(const char* program, char* const* arguments, char* const* environment) noexcept {
  claim_the_end();
  ::execve(program, arguments, environment);
  ending = 0;
}

void say_last(std::string_view line, line_form form) noexcept {
  say(line, {}, form);
}

void install_endings() noexcept {
  std::set_new_handler(&out_of_memory);
  std::set_terminate(&terminated);
  set_ensure_handler(&broken);
  static_cast<void>(std::atexit(&exited));
  handle(SIGABRT, &aborted);
  handle(SIGXCPU, &used_up_time);
  // A sanitizer says more about these.
  if (sanitized)
    return;
  use_signal_stacks();
  struct sigaction action = {};
  action.sa_sigaction = &crashed;
  action.sa_flags = SA_SIGINFO | SA_ONSTACK;
  for (const auto signal : {SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGTRAP, SIGSYS, SIGQUIT})
    ::sigaction(signal, &action, nullptr);
}

void end_after(unsigned seconds, const char* line, int exit_code) noexcept {
  late_line = line;
  late_code = exit_code;
  handle(SIGALRM, &is_late);
  ::alarm(seconds);
}

void has_ended_in_time() noexcept {
  ::alarm(0);
}

void expect_exit() noexcept {
  exit_expected = true;
}

}  // namespace quorate
