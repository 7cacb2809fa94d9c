// SPDX-License-Identifier: BSD-3-Clause
// Finds the keyspaces that cannot run the actors whose classes name them.
#pragma once

#include "runtime/framework/replicated/actor_definition.hpp"
#include "runtime/observe/actor_figures.hpp"
#include "runtime/shards/shard_map.hpp"
#include "runtime/spec/cluster_spec.hpp"

#include <chrono>
#include <map>
#include <span>

namespace quorate {

/// Returns one fault for each keyspace that is missing or has another machine, ordered by name. `map` overrides `configured`,
/// and is null if only the config file is known. The remedies suit a cluster of `nodes` nodes.
[[nodiscard]] std::vector<keyspace_fault> keyspace_faults(std::span<const replicated_actor> actors,
                                                          std::span<const keyspace_spec> configured,
                                                          const shard_map* map, std::size_t nodes);

/// Decides when a fault is logged: once, after it has lasted for `grace`. Scripts create keyspaces just after a cluster's start.
class lasting_keyspace_faults {
public:
  using time_point = std::chrono::steady_clock::time_point;
  static constexpr std::chrono::seconds grace{5};

  /// Takes the present faults, and returns those to log now.
  [[nodiscard]] std::vector<keyspace_fault> update(std::vector<keyspace_fault> faults, time_point now);

private:
  /// By message. It is `time_point::max()` once the fault has been logged.
  std::map<std::string, time_point> due_;
};

}  // namespace quorate
