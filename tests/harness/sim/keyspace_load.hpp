// SPDX-License-Identifier: BSD-3-Clause
// Spreads the clients' calls over a scenario's keyspaces.
#pragma once

#include "tests/harness/core/scenario.hpp"
#include "tests/harness/core/workload.hpp"

#include <map>

namespace quorate::testing {

class shard_checks;

/// Holds a workload for each keyspace, and addresses its calls.
class keyspace_load {
public:
  /// `own` makes the workload for keyspaces whose machine is group 0's; if it is empty, all machines are built-in ones.
  /// Throws std::invalid_argument for a machine without a workload.
  keyspace_load(const scenario& plan, workload& group_0,
                const std::function<std::unique_ptr<workload>()>& own);

  /// For a scenario with splits: from now on, calls to whole shards name the count that `checks` see in the map.
  void follow_counts(const shard_checks& checks) { checks_ = &checks; }
  /// The number of shards that the keyspace has now.
  [[nodiscard]] std::uint32_t shards_of(const keyspace_spec& keyspace) const;
  [[nodiscard]] workload& of(std::string_view keyspace) const { return *workloads_.find(keyspace)->second; }
  [[nodiscard]] workload& of_group_0() const { return group_0_; }
  /// A call to any keyspace or to group 0. `number` is as for workload::write.
  [[nodiscard]] client_call draw(bool read, prng& random, std::uint64_t number, std::uint64_t bytes_max);
  /// A write to this shard, or the workload's final read. Returns nothing if the workload has no key there.
  [[nodiscard]] std::optional<client_call> probe(const keyspace_spec& keyspace, std::uint32_t shard,
                                                 bool read, prng& random, std::uint64_t number);

private:
  const scenario& plan_;
  workload& group_0_;
  const shard_checks* checks_ = nullptr;
  std::map<std::string, std::unique_ptr<workload>, std::less<>> workloads_;
};

}  // namespace quorate::testing
