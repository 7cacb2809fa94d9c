// SPDX-License-Identifier: BSD-3-Clause
// Executor threads whose work runs when a test says so.
#pragma once

#include "runtime/replica/group_threads.hpp"

#include <utility>

namespace quorate::testing {

struct held_threads final : execution_threads {
  [[nodiscard]] bool has_spare_cores() const override { return !is_crowded; }
  bool try_here(const std::function<void()>& /*work*/) override {
    ++offered;
    return false;
  }
  void run_elsewhere(log_index at, std::function<void()> given) override {
    index = at;
    work = std::move(given);
  }
  /// Returns the index of the batch.
  log_index run() {
    std::exchange(work, nullptr)();
    return index;
  }

  bool is_crowded = false;
  int offered = 0;  ///< calls of `try_here`
  log_index index;
  std::function<void()> work;
};

}  // namespace quorate::testing
