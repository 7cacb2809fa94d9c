// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/logged_process.hpp"

#include "actors/ensure.hpp"
#include "runtime/cli/command.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/verbs.hpp"

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>

namespace quorate::cli {

namespace {

constexpr std::chrono::seconds process_stop_timeout{10};
constexpr std::size_t last_lines_max = 10;
constexpr off_t last_bytes_max = 16'384;

}  // namespace

void logged_process::start(const caught_signals& signals, std::vector<std::string> words) {
  ENSURE(id_ == 0, "a running process is started again");
  const owned_descriptor log{::open(log_.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600)};
  if (log.get() < 0)
    throw_system_error(log_.string() + " cannot be opened");
  log_start_ = ::lseek(log.get(), 0, SEEK_END);
  const auto parent = ::getpid();
  const auto child = ::fork();
  if (child < 0)
    throw_system_error(name_ + " cannot be started");
  id_ = child;
  if (child > 0)
    return;
  ::setsid();
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (::getppid() != parent || ::dup2(log.get(), STDOUT_FILENO) < 0 || ::dup2(log.get(), STDERR_FILENO) < 0)
    ::_exit(failed);
  signals.execute(std::move(words));
}

std::optional<int> logged_process::reap() {
  int status = 0;
  if (id_ == 0 || ::waitpid(id_, &status, WNOHANG) == 0)
    return std::nullopt;
  id_ = 0;
  return exit_code_of(status);
}

void logged_process::stop(std::span<logged_process* const> processes) {
  const auto runs = [](logged_process* process) { return !process->reap() && process->id_ != 0; };
  for (const auto signal : {SIGTERM, SIGKILL}) {
    for (auto* process : processes)
      if (runs(process))
        ::kill(process->id_, signal);
    const auto until = std::chrono::steady_clock::now() + process_stop_timeout;
    while (std::ranges::any_of(processes, runs) && std::chrono::steady_clock::now() < until)
      wait_readable({}, std::chrono::milliseconds{10});
  }
}

void logged_process::print_last_lines() const {
  const owned_descriptor log{::open(log_.c_str(), O_RDONLY | O_CLOEXEC)};
  const auto from = std::max(log_start_, ::lseek(log.get(), 0, SEEK_END) - last_bytes_max);
  std::string text(last_bytes_max, '\0');
  text.resize(
      static_cast<std::size_t>(std::max<ssize_t>(::pread(log.get(), text.data(), text.size(), from), 0)));
  const auto lines = split_words(text, "\n");
  for (const auto& line : std::span{lines}.last(std::min(lines.size(), last_lines_max)))
    print_note(name_ + " | " + line);
}

}  // namespace quorate::cli
