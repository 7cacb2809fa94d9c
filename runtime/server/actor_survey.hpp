// SPDX-License-Identifier: BSD-3-Clause
// Reads the meters of a node's actors, and the backlog in the stores of its groups.
#pragma once

#include "actors/state_machine.hpp"
#include "runtime/framework/workflows/run_census.hpp"
#include "runtime/observe/actor_figures.hpp"
#include "runtime/observe/shard_board.hpp"
#include "runtime/recovery/node_storage.hpp"

#include <atomic>
#include <mutex>

namespace quorate {

/// It reads the stores directly, so it wakes no shard and needs no majority. Thread-safe.
class actor_survey {
public:
  /// Starts the timing of the handlers. The references must outlive the object.
  actor_survey(const state_machine& machine, const node_storage& storage);

  /// With many shards, the groups' figures may be a few seconds old. With many runs that are stopped or wait for a task,
  /// it only begins to count them, and returns what is known. `level` is the cluster's feature level.
  [[nodiscard]] actor_figures figures(const shard_board::contents& shards, std::uint32_t level) const;
  /// Whether such a count is unfinished. It does not wait for the disk.
  [[nodiscard]] bool is_counting_runs() const { return is_counting_runs_; }
  /// Continues that count. Call it about once a second.
  void count_more_runs(const shard_board::contents& shards) const;

private:
  struct held_group;
  struct surveyed_group {
    actor_figures::group backlog;
    run_census census;
  };

  /// The groups of which this node is a member and which can run actors, by ascending ID.
  [[nodiscard]] std::vector<held_group> held_groups(const shard_board::contents& shards) const;
  /// These two need `mutex_`.
  void read_groups(const std::vector<held_group>& held) const;
  void count_runs(std::vector<held_group> held) const;

  const state_machine& machine_;
  const node_storage& storage_;
  mutable std::atomic<bool> is_counting_runs_ = false;
  mutable std::mutex mutex_;  ///< guards the rest
  mutable std::map<group_id, surveyed_group> groups_;
  mutable bool has_queues_ = false;  ///< tasks are then counted in their queues, and not in their runs
  mutable std::chrono::steady_clock::time_point groups_expire_;
  mutable std::int64_t census_budget_ = 0;  ///< of all groups, until `census_budget_expires_`
  mutable std::chrono::steady_clock::time_point census_budget_expires_;
  mutable group_id last_counted_ = {};  ///< the group that has last used up the budget
};

}  // namespace quorate
