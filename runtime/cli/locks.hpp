// SPDX-License-Identifier: BSD-3-Clause
// Keys that one at a time holds: `quorate lock` and `quorate elect`.
#pragma once

#include "runtime/cli/asking.hpp"

#include <optional>

namespace quorate::cli {

struct lock_options {
  std::string name;
  std::string value;
  std::chrono::milliseconds ttl{10'000};
  std::vector<std::string> program = {};               ///< empty: hold the lock until a signal arrives
  bool announce = false;                               ///< print "elected"
  std::optional<std::chrono::milliseconds> wait = {};  ///< for the lock; by default forever
  bool etcd = false;                                   ///< use the keys of etcd's Lock and Election services
};

/// Acquires the lock, runs the program and releases the lock. Returns the program's exit code, or `failed` if
/// the lock was lost. Throws if it cannot be acquired.
[[nodiscard]] int hold_lock(const common& c, const lock_options& options);

/// Runs a program while nobody else does under this name. It is told to end before somebody else may begin, and is ended then.
/// \returns its exit code
[[nodiscard]] int run_locked(const common& c, const std::string& name, std::uint64_t ttl_ms,
                             std::vector<std::string> words);
/// Waits to be the one under this name, and holds it until this program ends.
[[nodiscard]] int stand_for(const common& c, const std::string& name, const std::string& value,
                            std::uint64_t ttl_ms);

}  // namespace quorate::cli
