// SPDX-License-Identifier: BSD-3-Clause
// The threads on which a group's batches and reads run.
#pragma once

#include "actors/ids.hpp"

#include <functional>

namespace quorate {

/// Where a replica executes batches. Without one, it executes them in its own steps.
class execution_threads {
public:
  virtual ~execution_threads() = default;

  /// Whether a batch on another thread is likely to find a free core.
  [[nodiscard]] virtual bool has_spare_cores() const { return true; }
  /// Runs quick work on the caller's thread. Returns false without running it if such work has recently been slow.
  [[nodiscard]] virtual bool try_here(const std::function<void()>& work) = 0;
  /// Runs `work` on another thread, keeps the group's store alive meanwhile, and then sends `batch_executed` to the
  /// replica. `work` does not throw.
  virtual void run_elsewhere(log_index index, std::function<void()> work) = 0;
};

/// Spreads a reader's short queries over several threads.
struct read_threads {
  std::size_t lanes = 1;  ///< the most calls that run at once
  /// Calls `work` with each number below `count`, and returns when all calls have. `work` does not throw.
  std::function<void(std::size_t count, const std::function<void(std::size_t)>& work)> run = {};
};

}  // namespace quorate
