// SPDX-License-Identifier: BSD-3-Clause
// The backup of a simulated keyspace, and its restore.
#pragma once

#include "tests/harness/sim/sim_node.hpp"

#include <span>

namespace quorate::testing {

/// Does what `quorate keyspace backup --local` and `quorate keyspace restore` do, without files and HTTP.
class keyspace_backup {
public:
  /// Takes each shard's snapshot from its most advanced running replica. It leaves out shards that have
  /// executed nothing, and is empty unless the keyspace exists and runs `key_value`, whose check can follow a
  /// restore.
  keyspace_backup(sim_context& around, std::string_view keyspace,
                  std::span<const std::unique_ptr<sim_node>> nodes);

  /// Uploads the snapshots of the groups that have no majority now, and returns the commands that restore
  /// them.
  [[nodiscard]] std::vector<shards::Command> upload_lost_shards(sim_node& to) const;

private:
  struct saved_shard {
    group_id group;
    std::uint64_t upload = 0;
    std::uint64_t epoch = 0;
    shard_snapshot snapshot;
  };

  sim_context* around_;
  std::vector<saved_shard> shards_;
};

}  // namespace quorate::testing
