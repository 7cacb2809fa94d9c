// SPDX-License-Identifier: BSD-3-Clause
// Connects one run of a node to the program's pools.
#pragma once

#include "actors/outbox.hpp"
#include "runtime/framework/pools/instances/pool_definition.hpp"
#include "runtime/framework/pools/pool_setup.hpp"

#include <chrono>
#include <memory>

namespace quorate {

class handler_outlet;

struct pool_host_setup {
  shared_pools definitions;
  pool_setup roles;  ///< its `pools`, `link_bytes`, `find_policy` and perhaps `lease_clock`
  std::string node;
  /// Runs the instances, and outlives the host. Null: a system that lasts as long as the process.
  caf::actor_system* system = nullptr;
  bool has_threads = true;    ///< false under a deterministic scheduler
  std::string keyspace = {};  ///< the handle_options::keyspace of the instances' handles
  std::uint64_t seed = 0;     ///< makes those deterministic; it must differ between all hosts of a cluster
  std::shared_ptr<handler_outlet> outlet = {};  ///< for spans; may be null
  std::shared_ptr<crash_notes> crashes = {};    ///< may be null
};

/// The ways into a running node. They are not used after `pool_host::close` has returned.
struct pool_node_links {
  std::function<void(instance_reports)> report;
  std::function<void(const std::string& warning)> warn;
  std::function<std::shared_ptr<backend>(const std::string& principal)> connect;
  /// Whether access control is on, and does not know this identity.
  std::function<bool(const std::string& principal)> is_refused;
  /// Whether this identity may read the texts of exceptions.
  std::function<bool(const std::string& principal)> may_see_failures;
  std::function<std::uint32_t()> level;  ///< the cluster's
};

/// Owns the supervisor, the instances' sessions and the pools' figures. Thread-safe.
class pool_host {
public:
  explicit pool_host(pool_host_setup setup);
  ~pool_host();
  pool_host(const pool_host&) = delete;
  pool_host& operator=(const pool_host&) = delete;

  /// Returns the setup of the node's pool roles. \pre called once, before they run
  [[nodiscard]] std::shared_ptr<const pool_setup> attach(pool_node_links links);
  /// A little more than the longest `drain` of a pool.
  [[nodiscard]] std::chrono::milliseconds drain_time_max() const;
  /// Waits until the roles have drained, for at most that long or `limit`.
  void await_drain(std::chrono::milliseconds limit);
  [[nodiscard]] bool is_drained() const;
  /// Kills the instances without waiting for them, and closes their sessions. Call it before the node's actor system ends.
  void close();

  [[nodiscard]] pool_figures figures() const;
  /// Returns null if the program has no such pool.
  [[nodiscard]] const pool_interface* find(std::string_view name) const;
  [[nodiscard]] std::vector<std::string> names() const;

  /// See test_cluster::duplicate_singleton. `done` gets the instance, or null if none runs here.
  void abandon(std::string_view singleton, std::function<void(caf::actor)> done);

private:
  struct shared_state;

  pool_host_setup setup_;
  bool uses_process_system_ = false;
  std::shared_ptr<shared_state> shared_;
};

/// A `lease_clock` that goes on while the machine is suspended.
[[nodiscard]] time_point time_since_boot(time_point);

}  // namespace quorate
