// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/descriptors.hpp"

#include "runtime/cli/output.hpp"

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstring>
#include <stdexcept>

namespace quorate::cli {

void throw_system_error(const std::string& what) {
  const auto error = errno;
  throw std::runtime_error{what + ": " + std::strerror(error)};
}

void owned_descriptor::close() {
  if (value_ >= 0)
    ::close(std::exchange(value_, -1));
}

void write_fully(int descriptor, std::string_view bytes, const std::string& file) {
  while (!bytes.empty()) {
    const auto written = ::write(descriptor, bytes.data(), bytes.size());
    if (written < 0 && errno != EINTR)
      throw_system_error(file + " cannot be written");
    bytes.remove_prefix(static_cast<std::size_t>(std::max<ssize_t>(written, 0)));
  }
}

bool wait_readable(std::initializer_list<int> descriptors, std::chrono::milliseconds timeout) {
  std::vector<pollfd> watched;
  watched.reserve(descriptors.size());
  for (const auto descriptor : descriptors)
    watched.push_back({descriptor, POLLIN, 0});
  const auto ms = std::clamp<std::int64_t>(timeout.count(), 0, INT_MAX);
  return ::poll(watched.data(), watched.size(), static_cast<int>(ms)) > 0;
}

wakeup::wakeup() : event_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
  if (event_.get() < 0)
    throw_system_error("eventfd");
}

void wakeup::set() const {
  ::eventfd_write(event_.get(), 1);
}

bool wakeup::clear() const {
  eventfd_t count = 0;
  return ::eventfd_read(event_.get(), &count) == 0;
}

caught_signals::caught_signals(std::initializer_list<int> more) {
  sigset_t caught;
  sigemptyset(&caught);
  for (const auto signal : {SIGINT, SIGTERM, SIGQUIT})
    sigaddset(&caught, signal);
  for (const auto signal : more)
    sigaddset(&caught, signal);
  // Respects nohup.
  if (struct sigaction action{}; ::sigaction(SIGHUP, nullptr, &action) == 0 && action.sa_handler != SIG_IGN)
    sigaddset(&caught, SIGHUP);
  descriptor_ = owned_descriptor{::signalfd(-1, &caught, SFD_CLOEXEC | SFD_NONBLOCK)};
  if (descriptor_.get() < 0)
    throw_system_error("signalfd");
  sigaddset(&caught, SIGPIPE);
  sigaddset(&caught, SIGXFSZ);
  ::pthread_sigmask(SIG_BLOCK, &caught, &previous_);
}

caught_signals::~caught_signals() {
  // What is still pending must not end the process before it has reported its result.
  sigset_t pending;
  ::sigpending(&pending);
  const timespec immediately{};
  while (::sigtimedwait(&pending, nullptr, &immediately) > 0) {
  }
  ::pthread_sigmask(SIG_SETMASK, &previous_, nullptr);
}

int caught_signals::take() const {
  signalfd_siginfo info{};
  return ::read(descriptor_.get(), &info, sizeof info) > 0 ? static_cast<int>(info.ssi_signo) : 0;
}

void caught_signals::execute(std::vector<std::string> words) const {
  std::vector<char*> arguments;
  arguments.reserve(words.size() + 1);
  for (auto& word : words)
    arguments.push_back(word.data());
  arguments.push_back(nullptr);
  ::pthread_sigmask(SIG_SETMASK, &previous_, nullptr);
  ::execvp(words.front().c_str(), arguments.data());
  const auto error = errno;
  print_note(words.front() + " cannot be run: " + std::strerror(error));
  ::_exit(error == ENOENT ? 127 : 126);
}

int exit_code_of(int status) {
  return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

}  // namespace quorate::cli
