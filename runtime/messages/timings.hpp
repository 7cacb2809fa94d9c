// SPDX-License-Identifier: BSD-3-Clause
// The intervals that a node's roles work with.
#pragma once

#include "actors/ids.hpp"

namespace quorate {

using namespace std::chrono_literals;

struct node_timings {
  duration hello_every = 200ms;      ///< founding repeats its Hello
  duration heartbeat_every = 100ms;  ///< membership
  duration suspect_after = 1s;       ///< silence after which a node counts as unreachable
  duration replace_after{0};         ///< absence after which a standby takes a member's place; 0: never
  duration applied_every = 100ms;    ///< replicas tell how far they are
  duration flush_every = 5min;       ///< a state with few changes is flushed this often, if that is cheap
  duration barrier_again = 100ms;    ///< a barrier that has not been reached is asked for again
  duration pull_again = 300ms;       ///< a pull that is not answered is asked of another peer
  duration replace_empty_after{0};   ///< absence after which a member's new disk takes its place; 0: never
};

/// How much of the log a node keeps for others to catch up from.
struct log_limits {
  std::uint64_t entries_max = 20'000;
  std::uint64_t bytes_max = 256ULL * 1024 * 1024;
};

}  // namespace quorate
