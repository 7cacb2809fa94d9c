// SPDX-License-Identifier: BSD-3-Clause
// A durable, networked node, independent of the process that it runs in.
#pragma once

#include "actors/state_machine.hpp"
#include "runtime/base/log/node_logger.hpp"
#include "runtime/ports/gateway/admin_backend.hpp"
#include "runtime/ports/gateway/data_backend.hpp"
#include "runtime/ports/gateway/reply_router.hpp"
#include "runtime/spec/cluster_spec.hpp"

#include <caf/fwd.hpp>

#include <functional>
#include <memory>
#include <string>

namespace quorate {

namespace etcd_mode {
struct settings;
}

struct node_modules;
struct pool_definition;
class call_prober;
class node_monitor;

struct running_node_setup {
  cluster_spec spec;  ///< validated; the settings fixed at bootstrap override it
  std::string node;   ///< a name in `spec`
  std::string data_dir;
  std::string join = {};           ///< "host:port" of a member's HTTP port; empty: do not join
  std::string restore = {};        ///< a snapshot file to start from; empty: none
  bool restore_if_empty = false;   ///< ignores `restore` if the directory has a cluster, instead of failing
  bool verify_state = false;       ///< reads all files of the state first; set it after `node_hooks::damaged`
  std::uint64_t files_max = 1024;  ///< the number of file descriptors that the node may use
  /// The state machine named `spec.machine`. If null, the name is looked up in the registry.
  machine_factory machine = nullptr;
  /// Sinks for the replies to additional client edges, whose IDs are 1 to 251. The etcd API uses 251 if it is on.
  reply_router replies = {};
  /// The sink for the stream parts of those edges.
  std::function<void(std::vector<feed_part>)> feeds = {};
  /// Set in etcd mode. `spec` is then a result of etcd_mode::spec_of.
  std::shared_ptr<const etcd_mode::settings> etcd = {};
  /// Like `restore`, but only if all nodes of `spec` are empty; see members/start_decision.hpp.
  std::string restore_if_all_empty = {};
  std::string backup_key_file = {};  ///< for an encrypted backup
  std::string force_once = {};       ///< the value of --force-new-epoch-once
  /// Set if that names this node and its epoch: the index that its directory has reached.
  std::optional<std::uint64_t> force_at_index = std::nullopt;
  bool restore_paused = false;             ///< a restore pauses the actors' timers and messages in group 0
  bool restore_without_keyspaces = false;  ///< accepts a snapshot of the etcd port that lacks them
  std::shared_ptr<const std::vector<pool_definition>> pools = {};  ///< may be null
  caf::actor_system* pool_system =
      nullptr;                       ///< runs their instances, and outlives the node; null: one of its own
  std::string pool_keyspace = {};    ///< the handle_options::keyspace of the instances
  std::string join_token_file = {};  ///< has an administrator's token, for members' HTTP ports without TLS
  std::shared_ptr<call_prober> probes = {};  ///< may be null
  unsigned crash_restarts = 0;               ///< of this process, for the metrics
};

/// What a node needs from its owner. The functions are called on any of the node's threads, so they must not stop or
/// destroy it. Only `repairing`, `wait` and `awaits_peers` are optional.
struct node_hooks {
  std::shared_ptr<node_logger> log;
  /// The node cannot continue. Either end the process, or return and destroy the node; its state no longer changes.
  std::function<void(const std::string& why)> fatal;
  /// The state is damaged. Like `fatal`, but a new node with `verify_state` may be able to repair it.
  std::function<void(const std::string& why)> damaged;
  /// `start` has confirmed that the state is damaged, and is replacing it.
  std::function<void()> repairing = {};
  /// The node must be replaced by a new one on the same directory; see `running_node::restart_reason`.
  std::function<void()> restart;
  /// Waits between attempts to join, on the thread of `start`. Returns false to give up. If null, there is one attempt.
  std::function<bool(duration)> wait = {};
  /// Only in etcd mode, where it is required: the node has been removed from its cluster, and can be stopped.
  std::function<void()> removed = {};
  /// `start` is waiting for other nodes; called repeatedly, on its thread. `for_bootstrap`: no cluster has been found yet.
  std::function<void(bool for_bootstrap, duration waited)> awaits_peers = {};
};

/// Chooses the start mode and the further ports of a node.
using module_factory = node_modules (*)(const running_node_setup& setup);

/// Owns a node's storage, ports, threads and actor system. It installs no signal handler, sets up no log and never ends or
/// replaces the process, so several can run side by side. An object runs once: `start`, then `stop`.
class running_node {
public:
  running_node(running_node_setup setup, node_hooks hooks, module_factory modules);
  /// The same with the etcd module; defined in runtime/standard_node.cpp.
  running_node(running_node_setup setup, node_hooks hooks);
  /// Stops the node, and releases its directory and ports.
  ~running_node();
  running_node(const running_node&) = delete;
  running_node& operator=(const running_node&) = delete;

  /// Registers the CAF types of a node's messages. Call it before the process creates any actor system.
  static void register_messages();

  /// The first half of `start`: opens the data directory, and joins or restores if requested. Optional.
  [[nodiscard]] status open();
  /// The spec with the settings fixed at bootstrap. \pre `open` or `start` has succeeded
  [[nodiscard]] const cluster_spec& spec() const;
  /// Opens the node unless `open` has, and starts serving. It does not wait for a quorum.
  /// Errors: bad_config, in_use, corrupt, io_failed, and shutting_down if `node_hooks::wait` gave up.
  [[nodiscard]] status start();
  /// Finishes the calls of pools and hands singletons over, within about the longest `drain` and at most `limit`. `stop` does this
  /// unless it was done.
  void drain_pools(std::chrono::milliseconds limit = std::chrono::milliseconds::max());

  /// Hands leadership over, completes requests in flight and ends all roles. Does nothing the second time.
  void stop();

  // These are thread-safe once `start` has succeeded.

  /// Fails the readiness check, so that load balancers move clients away before `stop`.
  void announce_stop();
  /// Loads certificate files that have changed.
  void reload_certificates();
  /// Why `node_hooks::restart` was called, as a log line; empty if it was not.
  [[nodiscard]] std::string_view restart_reason() const;
  /// Why the node no longer serves, with the remedy, if its directory is an old copy or its cluster has split; else empty.
  [[nodiscard]] std::string fence() const;
  [[nodiscard]] data_backend& data();
  [[nodiscard]] admin_backend& admin();
  [[nodiscard]] const node_monitor& monitor() const;
  /// The node's own actor system. Handles to its actors must not outlive the node.
  [[nodiscard]] caf::actor_system& system();
  /// The actor that serves the native client protocol.
  [[nodiscard]] caf::strong_actor_ptr client_service() const;

private:
  class assembly;
  std::unique_ptr<assembly> assembly_;
};

}  // namespace quorate
