// SPDX-License-Identifier: BSD-3-Clause
// What a replica is constructed from.
#pragma once

#include "actors/link_account.hpp"
#include "actors/role_limits.hpp"
#include "runtime/members/feature_level.hpp"
#include "runtime/messages/timings.hpp"
#include "runtime/replica/executor.hpp"
#include "runtime/replica/group_threads.hpp"
#include "runtime/replica/program_settings.hpp"
#include "runtime/replica/shard_duties.hpp"
#include "runtime/shards/shard_settings.hpp"

namespace quorate {

struct replica_setup {
  std::vector<member>
      members;  ///< of the group's first epoch, as it was founded; so are protocol and options
  node_id self;
  epoch_id epoch;  ///< the first one
  boot_id boot = {};
  member seat = {};  ///< what the epoch's record is to say of this node; without a disk: nothing
  std::string protocol = {};
  std::map<std::string, std::string> options = {};
  /// Why this program cannot run a protocol with these options; empty: it can.
  std::function<std::string(const std::string& protocol, const std::map<std::string, std::string>& options)>
      cannot_run = {};
  std::vector<member> known = {};  ///< whom to ask for the log, beside the members
  std::shared_ptr<state_machine> machine;
  store* state = nullptr;  ///< outlives the replica
  node_timings timings;
  log_limits limits;
  session_limits sessions;
  role_limits memory{};
  bool users = false;  ///< as it was founded: everybody has to be allowed what he does
  /// Called with the rules of who may do what, whenever they are others. May be null.
  std::function<void(shared_rules)> rules_changed = {};
  /// For secrets. Without it, they come from the role's seeded generator, as in a simulation.
  std::uint64_t (*secure_random)() = nullptr;
  std::shared_ptr<const link_account> account = std::make_shared<instant_links>();
  std::uint32_t level = level_implied;  ///< the feature level of the first epoch
  bool announces_cluster = false;  ///< of group 0, if the node has a reconciler: it gets `cluster_changed`
  std::optional<shard_replica_setup> shard = std::nullopt;  ///< set if the group is a shard
  /// Returns `protocol::barriers_max` of the protocol with this name. Null: one barrier at a time.
  std::function<std::size_t(const std::string& protocol)> barriers_max = {};
  /// The same for `protocol::announces_lazily`. Null: none does.
  std::function<bool(const std::string& protocol)> announces_lazily = {};
  bool checks_replay = true;                        ///< false if `machine` only stands in for the cluster's
  std::shared_ptr<execution_threads> threads = {};  ///< null: batches are executed in the replica's own steps
  plan_gate may_follow_plan = {};
  program_settings program = {};
};

}  // namespace quorate
