// SPDX-License-Identifier: BSD-3-Clause
// Counts a group's stopped runs and unanswered tasks, for monitoring.
#pragma once

#include "runtime/framework/replicated/actor_definition.hpp"

#include <chrono>
#include <map>

namespace quorate {

/// Reads the two indexes of each workflow in passes. A pass takes as many steps as its budget requires, so the cost of a
/// step does not depend on the number of runs. Nothing is stored.
/// Invariant: a pass counts no run twice, and none that a split has given to another shard.
class run_census {
public:
  /// A task is overdue once its first attempt has had no result and no heartbeat for this long.
  static constexpr std::chrono::milliseconds overdue_after{60'000};
  /// A row of an index costs one unit of the budget. Reading its run costs this much more, and more again if it is large.
  static constexpr std::int64_t run_cost = 16;

  struct tasks {
    std::uint64_t overdue = 0;
    std::chrono::milliseconds longest_wait{};  ///< when the pass read that run
  };
  struct workflow {
    std::uint64_t stopped = 0;
    std::map<std::string, tasks> tasks_by_type;
  };
  /// By name. A workflow without stopped runs and unanswered tasks may be missing.
  using totals = std::map<std::string, workflow>;

  struct source {
    std::span<const replicated_actor> actors;  ///< the same in each step
    const store_view& rows;                    ///< of the actors' service
    std::uint32_t shard = 0;
    std::uint32_t shards = 1;
    std::uint64_t now_ms = 0;
    bool counts_tasks = true;  ///< queues have their own counts
  };

  /// Begins a pass, unless one is unfinished.
  void begin() { is_counting_ = true; }
  [[nodiscard]] bool is_counting() const { return is_counting_; }
  /// Continues the pass until it ends or `budget` is no longer positive, and subtracts its cost. Throws what `rows` throws.
  void advance(const source& from, std::int64_t& budget);
  /// Returns the figures of the last complete pass, or those of the unfinished one where they are greater.
  [[nodiscard]] totals result() const;

private:
  /// Returns whether it has reached the end of the current index.
  [[nodiscard]] bool read_index(const source& from, std::int64_t& budget);

  totals complete_;
  totals partial_;
  bool is_counting_ = false;
  // The position of the unfinished pass:
  std::size_t actor_ = 0;
  bool is_at_tasks_ = false;
  std::string next_key_;
};

}  // namespace quorate
