// SPDX-License-Identifier: BSD-3-Clause
// Executor threads whose work runs when a test says so.
#pragma once

#include "runtime/replica/group_threads.hpp"

#include <utility>

namespace quorate::testing {

struct held_threads final : execution_threads {
  bool try_here(const std::function<void()>& /*work*/) override { return false; }
  void run_elsewhere(log_index at, std::function<void()> given) override {
    index = at;
    work = std::move(given);
  }
  /// Returns the index of the batch.
  log_index run() {
    std::exchange(work, nullptr)();
    return index;
  }

  log_index index;
  std::function<void()> work;
};

}  // namespace quorate::testing
