// SPDX-License-Identifier: BSD-3-Clause
// Load for tests that need requests in flight, but not a saturated cluster.
#pragma once

#include "tests/harness/process/append_clients.hpp"
#include "tests/tier.hpp"

#include <chrono>

namespace quorate::testing {

/// The time between a client's requests. Without a pause, clients take all CPU time from the other suites.
[[nodiscard]] inline std::chrono::milliseconds client_pause() {
  return std::chrono::milliseconds{full_run() ? 0 : 10};
}

[[nodiscard]] inline client_habits paced(client_habits habits = {}) {
  habits.think = client_pause();
  return habits;
}

}  // namespace quorate::testing
