// SPDX-License-Identifier: BSD-3-Clause
// What a node is made from.
#pragma once

#include "actors/role_limits.hpp"
#include "actors/state_machine.hpp"
#include "balancers/balancer.hpp"
#include "protocols/contract.hpp"
#include "runtime/access/rules.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/messages/answer_budget.hpp"
#include "runtime/messages/edge_limits.hpp"
#include "runtime/messages/local_messages.hpp"
#include "runtime/messages/timings.hpp"
#include "runtime/node/shard_runner.hpp"
#include "runtime/placement/planner_setup.hpp"
#include "runtime/replica/group_threads.hpp"
#include "runtime/replica/program_settings.hpp"
#include "runtime/replica/reader_offload.hpp"
#include "runtime/replica/sessions.hpp"
#include "runtime/shards/replica_messages.hpp"
#include "runtime/shards/shard_settings.hpp"
#include "sync/registry.hpp"

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace quorate {

struct pool_setup;

/// Everything that a node is made from.
struct node_setup {
  std::string cluster;  ///< the cluster's name
  /// What was founded on this disk, and where nothing was, the spec's, numbered by name (founded_spec.hpp);
  /// the same holds for protocol, its options and machine. Disks are not known yet (0).
  std::vector<member> nodes;
  std::vector<member> unfounded;                 ///< nodes of the spec that were not founded
  std::map<std::string, std::string> addresses;  ///< of all nodes that the spec gives one, by name
  node_id self;
  std::string name;                    ///< this node's
  std::string http;                    ///< where clients reach it, "host:port"; empty: nobody is told
  std::string etcd;                    ///< the same for its etcd API
  std::vector<std::string> protocols;  ///< that this program knows; with `http` for the record of the epoch
  observer_purpose purpose = observer_purpose::joining;  ///< of a node that has no vote
  disk_id disk;
  boot_id boot;                        ///< saved before this node is made
  const protocol* ordering = nullptr;  ///< of the first epoch
  /// Any protocol that a later epoch may have; null where this program does not know it.
  std::function<const protocol*(std::string_view name)> find_protocol;
  std::map<std::string, std::string> options;  ///< of the protocol
  const sync::strategy* catching_up = nullptr;
  sync::strategy_options sync_options;
  balancers::chosen_policy balancing;  ///< which node takes a command; see balancers/registry.hpp
  machine_factory make_machine;
  std::string machine;  ///< its name, which all nodes must agree on
  bool users =
      false;  ///< the same: whether everybody has to be allowed what he does, until the state says something else
  /// Called from the replica with the rules of who may do what, whenever they are others. May be null.
  std::function<void(shared_rules)> rules_changed = {};
  /// For secrets. Without it, they come from the role's seeded generator, as in a simulation.
  std::uint64_t (*secure_random)() = nullptr;
  node_timings timings;
  log_limits log;
  edge_limits clients;
  session_limits sessions;                 ///< the same on all nodes; others than the default are for tests
  role_limits memory;                      ///< of the group's roles, for simulations
  std::shared_ptr<answer_budget> answers;  ///< memory for answers to reads; null: the node's own
  quorate::store* state = nullptr;         ///< outlives the node's roles
  std::shared_ptr<const link_account> account = std::make_shared<instant_links>();
  const quorate::journal* saved = nullptr;  ///< what was saved before this start; outlives the node
  std::uint32_t level =
      level_newest;  ///< the newest feature level of this program; tests simulate other releases
  shard_settings shards = {};
  /// Outlives the node. If null, the node has no shard roles, and neither holds shards nor routes to them.
  shard_runner* shard_host = nullptr;
  /// Returns the means by which a group's reader runs long queries. If empty, it runs them itself.
  std::function<reader_offload(group_id)> offload_of = {};
  /// Calls `replay` with a shard's stored state, and discards its writes. Does nothing if the state cannot be
  /// read. If empty, a shard's replay is checked only when the shard starts.
  std::function<void(group_id, const std::function<void(store&)>& replay)> with_scratch_state = {};
  /// The state of the disks at the start, until their watcher reports.
  disk_room room = {};
  disk_measured measured = {};
  /// Returns the threads that execute a group's batches. If empty, or if it returns null, the replica does that itself.
  std::function<std::shared_ptr<execution_threads>(group_id)> execution_of = {};
  read_threads readers = {};
  // In etcd mode; see wire::Member and wire::Founding:
  std::string etcd_member = {};
  std::string cluster_token = {};
  std::string imported_snapshot = {};
  bool exits_on_other_snapshot = false;  ///< see founding_setup
  /// Called at every start once the node has a cluster, before it votes or serves. False restarts the node.
  std::function<bool(const founded&)> on_founded = [](const founded&) { return true; };

  /// What the disk can take for a group. Called from its sync role.
  std::function<sync::intake(group_id)> intake = [](group_id) { return sync::intake{}; };
  /// If null, or without `shard_host`, the node has no pool roles.
  std::shared_ptr<const pool_setup> pools = {};
  program_settings program = {};
};

[[nodiscard]] inline planner_setup planner_setup_of(const node_setup& node) {
  return {node.self, node.boot, node.shards, node.timings.replace_after, node.find_protocol};
}

}  // namespace quorate
