// SPDX-License-Identifier: BSD-3-Clause
// Assembles a node's roles: the same in a process, in a local cluster and in the simulator.
#pragma once

#include "runtime/messages/local_messages.hpp"
#include "runtime/node/group.hpp"
#include "runtime/node/node_setup.hpp"
#include "runtime/shards/replica_messages.hpp"

#include <map>
#include <optional>

namespace quorate {

/// One node: founding and edge from the start, and its group as soon as the cluster is founded. What a process has once is
/// the node's: founding, edge, balancer, membership; the rest is the group's. The runner routes the messages for role_kind::node
/// here. Crash is the only way to stop it.
class node {
public:
  node(node_setup setup, role_runner& runner);
  node(const node&) = delete;  // the group refers to the setup
  node& operator=(const node&) = delete;

  /// Starts the roles that need no cluster. Where founding finds itself founded on the disk it says so, and
  /// the group starts without waiting for anybody.
  void start();
  void on(const founded& message);
  void on(const epoch_began& message);
  void on(const record_changed& message);
  void on(const epochs_retired& message);

  /// The same three from the replica of any group. They are ignored if that group no longer runs here.
  void on(group_id from, const epoch_began& message);
  void on(group_id from, const record_changed& message);
  void on(group_id from, const epochs_retired& message);
  void on(group_id from, const shard_sleeps& message);
  /// If this program lacks the shard's machine, the replica is not started and its data is left alone.
  void on(const start_shard& message);
  void on(const erase_shard& message);

  [[nodiscard]] bool has_group() const { return group_.has_value(); }
  /// Of the newest epoch. \pre has_group
  [[nodiscard]] const wire::Epoch& record() const { return group_->record(); }
  /// Of the newest epoch.
  [[nodiscard]] std::vector<member> members() const {
    return group_ ? group_->members() : std::vector<member>{};
  }

private:
  void run(std::unique_ptr<any_role> role);
  void run_shard_roles();
  /// Tells a shard's lasting roles who its members are now.
  void adopt(const group& shard);
  void meet(const wire::Epoch& record);
  void tell_members();
  /// Tells a role that runs who the members are now.
  void adopt(role_kind role);

  node_setup setup_;
  role_runner& runner_;
  node_identity identity_;
  std::optional<group> group_;
  std::map<group_id, group> shards_;
  std::map<group_id, std::uint64_t> shard_starts_;  ///< in this boot

  memory_share shard_memory_ = memory_share::among_replicas();
};

}  // namespace quorate
