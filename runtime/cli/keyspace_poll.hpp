// SPDX-License-Identifier: BSD-3-Clause
// Waits for keyspaces to change.
#pragma once

#include "runtime/cli/command.hpp"
#include "runtime/cli/output.hpp"

#include <thread>

namespace quorate::cli {

/// Paces a loop that polls the cluster, and ends it after --wait.
class keyspace_poll {
public:
  explicit keyspace_poll(const invocation& args) : wait_(args.number("--wait")) {}

  /// Shows `status` and pauses. Throws `unanswered` with `status` and `remedy` if the time is up.
  void pause(const std::string& status, const std::string& remedy) {
    const auto elapsed = std::chrono::steady_clock::now() - began_;
    if (elapsed >= wait_)
      throw unanswered{status + "; " + remedy};
    progress_.show(status + " (" + std::to_string(elapsed / std::chrono::seconds{1}) + " s)");
    std::this_thread::sleep_for(std::chrono::milliseconds{200});
  }

  /// Grants the whole of --wait again.
  void restart() { began_ = std::chrono::steady_clock::now(); }

private:
  std::chrono::milliseconds wait_;
  std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
  progress_line progress_;
};

}  // namespace quorate::cli
