// SPDX-License-Identifier: BSD-3-Clause
// File descriptors for files, signals and wake-ups, so that one poll can wait for all of them.
#pragma once

#include <chrono>
#include <csignal>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::cli {

/// Throws std::runtime_error with `what` and the text of errno.
[[noreturn]] void throw_system_error(const std::string& what);

class owned_descriptor {
public:
  explicit owned_descriptor(int value = -1) : value_(value) {}
  owned_descriptor(owned_descriptor&& other) noexcept : value_(std::exchange(other.value_, -1)) {}
  owned_descriptor& operator=(owned_descriptor&& other) noexcept {
    std::swap(value_, other.value_);
    return *this;
  }
  ~owned_descriptor() { close(); }

  [[nodiscard]] int get() const { return value_; }
  void close();

private:
  int value_;
};

/// Throws std::runtime_error that names `file`.
void write_fully(int descriptor, std::string_view bytes, const std::string& file);

/// Returns whether one of the descriptors became readable in time. Negative descriptors are ignored.
bool wait_readable(std::initializer_list<int> descriptors, std::chrono::milliseconds timeout);

/// A flag that one thread sets and another polls for.
class wakeup {
public:
  wakeup();
  [[nodiscard]] int descriptor() const { return event_.get(); }
  void set() const;
  /// Returns whether it was set.
  bool clear() const;

private:
  owned_descriptor event_;
};

/// Receives SIGINT, SIGTERM, SIGHUP, SIGQUIT and `more` through a descriptor instead of their usual actions,
/// and turns SIGPIPE into a write error. Create it before any thread.
class caught_signals {
public:
  explicit caught_signals(std::initializer_list<int> more = {});
  ~caught_signals();
  caught_signals(const caught_signals&) = delete;
  caught_signals& operator=(const caught_signals&) = delete;

  [[nodiscard]] int descriptor() const { return descriptor_.get(); }
  /// Returns the next pending signal, or 0.
  [[nodiscard]] int take() const;
  /// In a child process: restores the signal mask and executes the program. Exits with 126 or 127 on failure.
  [[noreturn]] void execute(std::vector<std::string> words) const;

private:
  sigset_t previous_{};
  owned_descriptor descriptor_;
};

/// Converts a status from waitpid as a shell does.
[[nodiscard]] int exit_code_of(int status);

}  // namespace quorate::cli
