// SPDX-License-Identifier: BSD-3-Clause
// Many watchers of the same keys, and how soon each hears of a change.
#pragma once

#include "tests/bench/parts/http_load.hpp"

#include <cstdint>

namespace quorate::bench {

struct watch_plan {
  std::vector<testing::endpoint>
      nodes;  ///< watcher i is at node i modulo their number; changes are written at the first
  std::size_t watchers = 1'000;
  std::size_t changes = 200;
  std::chrono::milliseconds every{20};  ///< a change
};

struct watch_results {
  speed delays;  ///< from the moment when a change is asked for to each watcher's hearing of it
  std::uint64_t missing = 0;
  double cpu_seconds = 0;  ///< filled in by who knows the processes
};

/// One thread and one epoll for all watchers. Waits up to 10 s for the last change to have come everywhere.
[[nodiscard]] watch_results run_watchers(const watch_plan& plan);

}  // namespace quorate::bench
