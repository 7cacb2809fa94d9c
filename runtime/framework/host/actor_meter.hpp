// SPDX-License-Identifier: BSD-3-Clause
// Counts and times the handlers of a node's replicated actors.
// Internal header: it may change in any release.
#pragma once

#include "actors/time_counts.hpp"

#include <vector>

namespace quorate {

/// The totals of one actor over all groups of a node. Thread-safe. Nothing that a handler computes depends on them.
struct actor_meter {
  std::atomic<std::uint64_t> queries = 0;
  std::atomic<std::uint64_t> rejections = 0;
  std::atomic<std::uint64_t> exceptions = 0;
  std::atomic<std::uint64_t> last_thrown = 0;  ///< the identity of that command
  shared_time_counts commands;                 ///< also timers and messages
  shared_time_counts timer_lateness;

  /// The executor repeats a command that has thrown, to separate it from its batch. That counts once.
  void count_exception(std::uint64_t identity) {
    if (last_thrown.exchange(identity, std::memory_order_relaxed) != identity)
      exceptions.fetch_add(1, std::memory_order_relaxed);
  }
};

struct actor_meters {
  using clock_function = time_point (*)();

  explicit actor_meters(std::size_t actors) : of(actors) {}

  std::vector<actor_meter> of;                  ///< in the order of the program's actors
  std::atomic<clock_function> clock = nullptr;  ///< monotonic; set by a node that reports the times
};

/// Times consecutive commands with one reading of the clock each. Without a clock, they take no time.
class lap_timer {
public:
  explicit lap_timer(actor_meters::clock_function clock) : clock_(clock), last_(read()) {}

  /// Returns the time since the last call, or since the construction.
  [[nodiscard]] duration lap() {
    const auto before = last_;
    last_ = read();
    return last_ - before;
  }

private:
  [[nodiscard]] time_point read() const { return clock_ != nullptr ? clock_() : time_point{}; }

  actor_meters::clock_function clock_;
  time_point last_;
};

}  // namespace quorate
