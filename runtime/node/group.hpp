// SPDX-License-Identifier: BSD-3-Clause
// One group of a node: its replica, and the roles of its epoch's protocol.
#pragma once

#include "actors/role.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/node/node_setup.hpp"
#include "runtime/shards/shard_map.hpp"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace quorate {

/// Who the roles of a node are: what each is stamped with, and whose messages it takes.
struct node_identity {
  std::uint64_t cluster = 0;  ///< hash of the cluster's name and, once founded, of its founding
  node_id self;
  disk_id disk;
  boot_id boot;
  std::vector<member>
      members;  ///< all that were ever heard of; empty before founding: any node's messages pass

  [[nodiscard]] role_identity of(const role_address& at) const { return of(at, members); }
  /// One of an epoch listens to that epoch's members.
  [[nodiscard]] role_identity of(const role_address& at, const std::vector<member>& listens_to) const {
    return {at, {cluster, at.group, at.epoch, self, disk, boot, at.role}, listens_to};
  }
  /// These numbers belong to these disks, for ever.
  void learn(const std::vector<member>& others);
  /// The same for a record's nodes. Each role copies the list, so it leaves out the observers of a large
  /// cluster.
  void learn_record(const wire::Epoch& record);
};

/// Gives a role what it has saved, and runs it.
void recover_and_run(std::unique_ptr<any_role> role, const role_identity& who, const journal& saved,
                     role_runner& runner);

/// What a group is made from, beside its node's setup: how it was founded.
struct group_setup {
  group_id id;
  epoch_id epoch;                              ///< the first one
  std::vector<member> members;                 ///< in the epoch's order
  std::map<std::string, std::string> options;  ///< of the protocol, as they were founded
  std::vector<member> known = {};              ///< whom to ask for the log, beside the members
  std::uint32_t level = level_implied;         ///< the feature level of the first epoch
  /// Set if the group is a shard.
  struct shard_parts {
    shard_row row;
    epoch_id retired_below;  ///< see start_shard
    store* state = nullptr;
    /// Counts this boot's starts of the group, from 0. Tokens and nonces of one start must differ from the last one's.
    std::uint64_t start = 0;
    memory_share memory = {};  ///< among the node's shard replicas
  };
  std::optional<shard_parts> shard = std::nullopt;
  /// Called by `start` when the log has been replayed and no role runs yet. May be empty.
  std::function<void()> after_replay = {};
};

/// The roles of a group on this node: replica, reader and sync, which outlive epochs, and those of each epoch's protocol,
/// from its beginning here until nobody needs them.
class group {
public:
  /// `node` and `runner` outlive it.
  group(const node_setup& node, group_setup setup, role_runner& runner);

  /// Recovers all roles and runs them. The state is brought up to where the journal's log ends before anything else.
  void start(node_identity& who);
  /// The newest epoch is this one: its roles run where it has this node.
  void begin(const wire::Epoch& record, cursor at, const node_identity& who);
  void retire(epoch_id below);

  [[nodiscard]] group_id id() const { return setup_.id; }
  [[nodiscard]] epoch_id epoch() const { return epoch_id{newest_.number()}; }
  [[nodiscard]] const wire::Epoch& record() const { return newest_; }
  [[nodiscard]] std::vector<member> members() const { return members_of(newest_); }
  /// Others follow the newest epoch now.
  void observe(const wire::Epoch& record) { newest_ = record; }
  /// What roles that outlive epochs are told of the newest one.
  [[nodiscard]] epoch_view view() const {
    return {epoch(), members_of(newest_), observers_of(newest_), is_large_cluster(newest_)};
  }

private:
  [[nodiscard]] std::shared_ptr<state_machine> make_machine() const;
  [[nodiscard]] role_limits memory() const;
  void run_epoch(const wire::Epoch& record, cursor at, const node_identity& who);

  const node_setup& node_;
  group_setup setup_;
  role_runner& runner_;
  wire::Epoch newest_;
  std::set<std::uint64_t> running_;  ///< epochs that have roles here
  epoch_id retired_below_;
};

}  // namespace quorate
