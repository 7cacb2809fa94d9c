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

}  // namespace quorate::cli
