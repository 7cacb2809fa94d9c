// SPDX-License-Identifier: BSD-3-Clause
// A child process whose output goes to a file.
#pragma once

#include "runtime/cli/descriptors.hpp"

#include <sys/types.h>

#include <filesystem>
#include <optional>
#include <span>

namespace quorate::cli {

/// It can be started again after it has exited. Ctrl-C does not reach it, and it does not outlive this process.
class logged_process {
public:
  logged_process(std::string name, std::filesystem::path log)
      : name_(std::move(name)), log_(std::move(log)) {}

  /// Throws std::runtime_error. \pre it does not run
  void start(const caught_signals& signals, std::vector<std::string> words);
  /// Returns its exit code, as a shell gives it, if it has exited since the last call.
  [[nodiscard]] std::optional<int> reap();
  /// Sends SIGTERM, and later SIGKILL, and waits for the processes.
  static void stop(std::span<logged_process* const> processes);

  [[nodiscard]] const std::string& name() const { return name_; }
  /// As of the last call of `reap`.
  [[nodiscard]] bool runs() const { return id_ != 0; }
  [[nodiscard]] pid_t id() const { return id_; }
  /// Prints the end of what it has written since its last start.
  void print_last_lines() const;

private:
  std::string name_;
  std::filesystem::path log_;
  off_t log_start_ = 0;
  pid_t id_ = 0;
};

}  // namespace quorate::cli
