// SPDX-License-Identifier: BSD-3-Clause
// The checks of a run with keyspaces: one set for each shard, and those that span shards.
#pragma once

#include "runtime/messages/feed_messages.hpp"
#include "tests/harness/checks/placement_check.hpp"
#include "tests/harness/checks/revocation_check.hpp"
#include "tests/harness/core/sim_context.hpp"
#include "tests/harness/core/workload.hpp"

#include <map>

namespace quorate::testing {

/// Follows the newest shard map that any node has executed, gives each of its groups the checks that group 0 has, and
/// passes every event to the checks of the group that it belongs to. The checks of operations are in shard_operations.cpp,
/// and those of splits in shard_splits.cpp. A child is added when its parent is sealed, which decides its first record.
class shard_checks {
public:
  /// One group of a keyspace. A keyspace that is dropped and created again has new groups.
  struct shard {
    shard_row row;  ///< the newest, or the last before its removal
    workload* work = nullptr;
    watchers checks;
    std::unique_ptr<check> responses;  ///< the workload's check
    std::unique_ptr<placement_check> placement;
    time_point created{};
    std::optional<time_point> dropping_since;
    std::optional<time_point> removed;
    std::map<std::uint64_t, log_index> executed;  ///< by the digests of commands
    std::set<std::uint64_t> restored;  ///< digests of the commands in the backup that it starts from
    std::map<std::uint64_t, operation> operations;  ///< as this group saw them, by number
    const shard* parent = nullptr;
    std::set<std::uint64_t> inherited;  ///< digests of the commands that its ancestors have executed
    std::vector<feed_row> followed;     ///< for its children's checks
    bool sealed = false;
    std::optional<time_point> succeeded;  ///< when the map first showed that both children have run
    std::set<node_id> left;  ///< of a child: its parent's holders that have not always been its own

    [[nodiscard]] bool has_executed(std::uint64_t digest) const {
      return executed.contains(digest) || inherited.contains(digest);
    }
  };

  /// `work_of` returns the workload of a keyspace. `recorder` draws the run, and may be null.
  shard_checks(sim_context& around, std::function<workload&(std::string_view)> work_of, check* recorder);

  /// Calls a hook of the checks of one group.
  template <class... Ps, class... As>
  void tell(group_id group, void (check::*hook)(Ps...), const As&... arguments) {
    if (group == group_id{0})
      return around_.checks.tell(hook, arguments...);
    if (const auto found = shards_.find(group); found != shards_.end())
      tell(found->second, hook, arguments...);
    if (recorder_ != nullptr)
      (recorder_->*hook)(arguments...);
  }
  /// Calls a hook of the checks of all shards.
  template <class... Ps, class... As>
  void tell_shards(void (check::*hook)(Ps...), const As&... arguments) {
    for (auto& [group, one] : shards_)
      tell(one, hook, arguments...);
  }

  /// The group whose roles are about to run. A machine does not know its group, so it reports to `of_machines`.
  void enter(group_id group) { running_ = group; }
  [[nodiscard]] watchers& of_machines() { return of_machines_; }
  /// A store of the group has come to `index`.
  void advanced(group_id group, log_index index, const store_view& state);
  void erases(node_id node, group_id group, bool set_aside);
  /// Fails if the node erases a parent without having the state of each shard that took its place there.
  void check_copy_stays(node_id node, group_id group, const std::function<bool(group_id)>& has_state);
  /// A snapshot of the group was taken after `next` batches. Returns the ID under which it must be uploaded.
  [[nodiscard]] std::uint64_t backed_up(group_id group, log_index next);

  /// The node has made the child's store from its parent's.
  void cloned(node_id node, group_id child, const store_view& parent, const store_view& state);
  /// Whether the message only repeats the provisional first record in a child's row, as a replica without state does.
  [[nodiscard]] bool repeats_hint(group_id from, const box& message) const;
  /// The group that has the key now, of `group` and its descendants.
  [[nodiscard]] group_id heir_of(group_id group, std::string_view key) const;
  /// A subscriber has been sent this row of the group's events.
  void followed(group_id group, const feed_row& row);

  /// A client has begun or ended an operation, in a keyspace or in group 0.
  void invoked(const operation& op);
  void returned(const operation& op);
  /// Ends the checks of all groups. `replicas` returns the final stores of a shard's live members.
  void ended(const run_outcome& group_0, const std::function<std::vector<node_outcome>(group_id)>& replicas);

  [[nodiscard]] const shared_map& map() const { return map_; }
  [[nodiscard]] const wire::Epoch& cluster_record() const { return cluster_record_; }
  [[nodiscard]] const std::map<group_id, shard>& shards() const { return shards_; }
  /// Whether every keyspace of the scenario has existed.
  [[nodiscard]] bool all_created() const;
  /// One line for each keyspace, shard and parent of the newest map.
  [[nodiscard]] std::string describe_map() const;

private:
  class machine_events;

  template <class... Ps, class... As>
  static void tell(shard& to, void (check::*hook)(Ps...), const As&... arguments) {
    to.checks.tell(hook, arguments...);
    for (check* one : {static_cast<check*>(to.placement.get()), to.responses.get()})
      if (one != nullptr)
        (one->*hook)(arguments...);
  }

  void follow_map(shared_map map);
  void add_shard(const shard_row& row, const wire::Epoch& first, const shard* parent = nullptr);
  void follow_splits(const shard_map& before);
  void follow_seal(shard& parent, const store_view& state);
  void inherit(shard& child, const shard& parent);
  void check_parent_may_go(node_id node, const shard& parent);
  /// Null if the node has all descendants that it is to have.
  [[nodiscard]] const shard* missing_descendant(node_id node, const shard& parent,
                                                const std::function<bool(group_id)>& has_state) const;
  [[nodiscard]] operation part_of_split_scan(const operation& op, const shard& one);
  void executed(node_id node, log_index index, std::span<const command_view> commands);
  void show(shard& to, const operation& op);
  /// The operation as it concerns one of the groups in `concerned`.
  [[nodiscard]] operation part_of(const operation& op, const shard& one,
                                  const std::vector<shard*>& concerned);
  void check_response(const operation& op, const std::vector<shard*>& concerned);
  void fail(std::string_view check, const std::string& why);

  sim_context& around_;
  std::function<workload&(std::string_view)> work_of_;
  check* recorder_;
  bool splits_ = has_splits(around_.plan);
  verdict ignored_;  ///< takes the failures of checks that are switched off
  watchers of_machines_;
  group_id running_;
  std::map<group_id, shard> shards_;
  std::vector<std::set<std::uint64_t>> backups_;  ///< the digests of their commands, by upload ID - 1
  log_index cluster_index_;
  shared_map map_ = std::make_shared<const shard_map>();
  wire::Epoch cluster_record_;
  rules_of_views rules_;
  revocation_check revocations_;
  std::map<std::uint64_t, operation>
      undecided_;  ///< keyspace operations that may still take effect, by number
  std::map<std::uint64_t, std::uint64_t> requested_;  ///< how often each command was sent, by digest
};

}  // namespace quorate::testing
