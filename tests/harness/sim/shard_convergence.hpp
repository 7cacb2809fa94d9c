// SPDX-License-Identifier: BSD-3-Clause
// What must hold for the shards once the faults are over.
#pragma once

#include "tests/harness/sim/cluster.hpp"

namespace quorate::testing {

/// Lets a healed cluster run until its shards have converged, and fails the run if they do not in time.
class shard_convergence {
public:
  /// `run_for` lets this much simulated time pass.
  shard_convergence(sim_context& around, cluster& nodes, keyspace_load& load,
                    std::function<void(duration)> run_for)
      : around_(around), cluster_(nodes), load_(load), run_for_(std::move(run_for)),
        prng_(around.plan.seed * 7 + 3) {}

  /// Every task of the operator and every move ends, and the disks hold what the map says.
  void await_placement();
  /// Every shard executes a write and a read through every node, and every stream delivers all rows.
  void probe();
  /// No replica of any group has `workload::work_left`.
  void await_idle_machines();
  /// All shards fall asleep and stay silent, but none while a TTL is pending.
  void await_sleep();
  /// The stores of the shard's live members.
  [[nodiscard]] std::vector<node_outcome> replicas(group_id group) const;

private:
  /// Runs until `problem` returns an empty string, or for `converge_within`. Returns its last result.
  std::string await(const std::function<std::string()>& problem);
  void fail(std::string_view check, const std::string& why);

  /// The running nodes that are members or observers of group 0, as indices of the cluster.
  [[nodiscard]] std::vector<std::size_t> live_nodes() const;
  [[nodiscard]] std::vector<const sim_node*> live_members(const shard_checks::shard& shard) const;
  [[nodiscard]] std::string misplaced() const;
  [[nodiscard]] std::string unfinished(group_id group, const shard_checks::shard& shard) const;
  [[nodiscard]] std::string wrong_on_disk(const sim_node& n) const;
  [[nodiscard]] bool is_kept_for_dead_node(const shards::Shard& parent) const;
  [[nodiscard]] std::string stream_behind() const;
  [[nodiscard]] std::string work_left() const;
  /// Names a replica that is awake. With `allow_clocks`, it skips those whose machine waits for its clock.
  [[nodiscard]] std::string awake(bool allow_clocks);
  void probe_shard(const keyspace_spec& keyspace, std::uint32_t shard, bool read);

  sim_context& around_;
  cluster& cluster_;
  keyspace_load& load_;
  std::function<void(duration)> run_for_;
  prng prng_;
};

}  // namespace quorate::testing
