// SPDX-License-Identifier: BSD-3-Clause
// Waits for a condition instead of a fixed time.
#pragma once

#include "tests/harness/process/append_clients.hpp"

#include <chrono>
#include <thread>

namespace quorate::testing {

/// Ends the waits of a test that has failed. A passing test stays far below it, even on a busy machine.
inline constexpr std::chrono::seconds wait_limit{60};

/// Polls `holds` until it returns true. Returns false after `limit`.
template <class Condition>
[[nodiscard]] bool soon(Condition holds, std::chrono::milliseconds limit = wait_limit) {
  for (const auto end = std::chrono::steady_clock::now() + limit; std::chrono::steady_clock::now() < end;
       std::this_thread::sleep_for(std::chrono::milliseconds{20}))
    if (holds())
      return true;
  return false;
}

/// Waits until `count` more appends are acknowledged. Returns false after `wait_limit`.
[[nodiscard]] inline bool wait_for_appends(const append_clients& clients, std::uint64_t count = 20) {
  const auto goal = clients.acknowledged() + count;
  return soon([&] { return clients.acknowledged() >= goal; });
}

}  // namespace quorate::testing
