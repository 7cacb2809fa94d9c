// SPDX-License-Identifier: BSD-3-Clause
// The actor that runs a node's instances in the program's actor system.
#pragma once

#include "runtime/framework/pools/instances/pool_definition.hpp"
#include "runtime/framework/pools/instances/supervisor_inbox.hpp"

namespace quorate {

class handler_outlet;

/// The functions are called on the supervisor's thread, also after the node has stopped.
struct supervisor_setup {
  std::vector<known_pool> pools;  ///< those of pool_setup
  shared_pools definitions;       ///< has all that are hosted
  std::string node;
  bool has_threads = true;  ///< false under a deterministic scheduler
  std::function<time_point(time_point)> lease_clock;
  std::function<void(instance_reports)> report;
  std::function<void(const std::string& warning)> warn;
  /// Opens a session with the node for this identity, which passes its workers to `track`. From any thread.
  std::function<std::shared_ptr<backend>(const std::string& principal,
                                         std::function<void(const caf::actor&)> track)>
      connect;
  /// Set when the node has stopped. From then on no instance is valid, even before the supervisor has run.
  std::shared_ptr<const std::atomic<bool>> is_closed;
  std::string keyspace;                                                     ///< see pool_host_setup
  std::uint64_t seed = 0;                                                   ///< likewise
  std::function<bool(const std::string& principal)> is_refused = {};        ///< by access control
  std::shared_ptr<handler_outlet> outlet = {};                              ///< for spans; may be null
  std::shared_ptr<crash_notes> crashes = {};                                ///< may be null
  std::function<bool(const std::string& principal)> may_see_failures = {};  ///< see pool_node_links
  std::function<bool()> has_fences = {};  ///< whether the cluster has `fences_level`; from any thread
};

/// Spawns an actor that carries out the decisions of an instance_set for each term. It also decodes calls and encodes responses, so
/// that none of the program's code runs on the node's threads. Once `is_closed`, it kills the instances and ends.
[[nodiscard]] supervisor_inbox spawn_supervisor(caf::actor_system& system, supervisor_setup setup,
                                                bool is_detached);

}  // namespace quorate
