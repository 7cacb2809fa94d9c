// SPDX-License-Identifier: BSD-3-Clause
// The steps of a split that the planner takes.
#pragma once

#include "runtime/placement/cluster_state.hpp"
#include "runtime/shards/split_rule.hpp"

namespace quorate {

/// Decides when a keyspace with `auto_shards` begins a split, when a keyspace doubles, and when a parent is removed.
/// Durability: none. After a restart each wait begins again, which only delays its step.
class split_planner {
public:
  struct step {
    shards::Command command;
    std::string description;  ///< for the log
  };
  struct outlook {
    std::optional<step> due = std::nullopt;
    time_point next = time_point::max();  ///< when a step may become due without a new view
  };

  /// Call it with each plan. The step must wait while there are moves to propose, so that the shards spread between
  /// two doublings. `wall_time` counts from 1970.
  [[nodiscard]] outlook look(const shard_view& view, std::span<const node_state> nodes,
                             const shard_settings& settings, time_point now, duration wall_time);
  /// Call it when a step is submitted, so that one that has no effect is not repeated at once.
  void submitted(const shards::Command& command, const shard_map& map, time_point now);

private:
  struct shortage {
    std::uint64_t created = 0;  ///< of the keyspace
    std::uint32_t wanted = 0;
    time_point since{};
    time_point sampled_at{};
    // By shard:
    std::vector<std::uint64_t> busy_percent = {};  ///< at `sampled_at`
    std::vector<duration> busy = {};               ///< from `since` until then

    /// Takes a sample of each shard's load, and returns its average since the shortage began.
    [[nodiscard]] std::vector<std::uint64_t> average_with(std::vector<std::uint64_t> sample, time_point now);
  };

  void finish_parents(const shard_view& view, duration keep_for, time_point now, outlook& out);
  /// Continues the shortage in `before`, or begins or ends one. Returns the advice that it rests on.
  [[nodiscard]] split_advice follow_shortage(const shards::Keyspace& keyspace, const split_facts& facts,
                                             std::map<std::string, shortage>& before, time_point now);

  std::map<group_id, time_point> succeeded_since_;
  std::map<std::string, shortage> shortages_;  ///< of the keyspaces that need more shards
  std::uint64_t submitted_at_version_ = 0;
  time_point repeat_at_{};
};

}  // namespace quorate
