// SPDX-License-Identifier: BSD-3-Clause
// Runs a program, and everything that it starts, no longer than a deadline that keeps being extended.
#pragma once

#include "runtime/cli/descriptors.hpp"

#include <sys/types.h>

#include <cstdint>
#include <optional>

namespace quorate::cli {

/// The program runs in its own process group, as the child of a guard process that enforces the deadline. It
/// is therefore stopped even if this process is killed or frozen.
/// Invariant: the guard sends SIGTERM a quarter of the TTL before the deadline, and SIGKILL a tenth before
/// it.
class guarded_program {
public:
  struct outcome {
    int exit_code = 0;
    bool stopped = false;  ///< by the guard, before the program had finished
  };

  /// Starts the guard, but not yet the program. \pre this process has only one thread
  /// With `is_etcd_lock`, the key that the program is told consists of `lock` and the lease.
  guarded_program(const caught_signals& signals, const std::vector<std::string>& words,
                  const std::string& lock, std::chrono::milliseconds ttl, bool is_etcd_lock = false);
  /// Stops the program if it still runs, and waits for the guard.
  ~guarded_program();
  guarded_program(const guarded_program&) = delete;
  guarded_program& operator=(const guarded_program&) = delete;

  /// Deadlines are in boot_time.
  void start(std::chrono::milliseconds deadline, const std::string& fencing_token, const std::string& lease);
  void extend(std::chrono::milliseconds deadline);
  /// Sends SIGTERM now, and SIGKILL after a twentieth of the TTL or half a second, whichever is less.
  void stop();
  void forward(int signal);

  /// Readable when `finished` should be called.
  [[nodiscard]] int descriptor() const { return channel_.get(); }
  /// Returns the outcome once the program and its descendants are gone.
  [[nodiscard]] std::optional<outcome> finished();

private:
  owned_descriptor channel_;
  pid_t guard_ = 0;
  pid_t group_ = 0;
};

}  // namespace quorate::cli
