// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/node/group.hpp"

#include "actors/disk_backed.hpp"
#include "actors/fatal_storage_error.hpp"
#include "actors/machine_wrapper.hpp"
#include "actors/role_host.hpp"
#include "actors/shard_aware.hpp"
#include "actors/wording.hpp"
#include "runtime/members/member_features.hpp"
#include "runtime/replica/feed.hpp"
#include "runtime/replica/reader.hpp"
#include "runtime/replica/replica.hpp"
#include "runtime/replica/timekeeper.hpp"
#include "runtime/shards/map_identity.hpp"
#include "runtime/shards/pruning_machine.hpp"
#include "runtime/shards/scoped_machine.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace quorate {

namespace {

/// Roles derive their tokens and nonces from the boot. This one differs for each start of a shard within a boot.
boot_id boot_for_tokens(boot_id boot, const group_setup& setup) {
  constexpr std::uint64_t starts_max = 4'096;  // keeps it within the 32 bits that nonces have for a boot
  return setup.shard ? boot_id{boot.value + ((setup.shard->start % starts_max) << 20)} : boot;
}

/// Divides the node's budgets among a keyspace's shards, and leaves out what only group 0 has.
void make_shard_replica(replica_setup& r, const group_setup::shard_parts& shard, const node_setup& node) {
  constexpr std::uint64_t log_entries_min = 1'024;
  constexpr std::uint64_t bytes_min = std::uint64_t{4} << 20;
  const std::uint64_t shards = shard.row->shards();
  const auto share = [shards](std::uint64_t whole, std::uint64_t least) {
    return std::min(whole, std::max(whole / shards, least));
  };
  r.shard = shard_replica_setup{shard.row, shard.retired_below, node.shards.sleep_after};
  r.state = shard.state;
  r.seat = {};
  r.users = false;
  r.rules_changed = {};
  r.announces_cluster = false;
  r.limits.entries_max = share(r.limits.entries_max, log_entries_min);
  r.limits.bytes_max = share(r.limits.bytes_max, bytes_min);
  r.sessions.bytes_max = share(r.sessions.bytes_max, bytes_min);
}

/// Has the store compacted after the last step of pruning, which would otherwise free little space in an idle or small shard.
class compacting_machine final : public machine_wrapper {
public:
  compacting_machine(std::unique_ptr<state_machine> inner, disk_backed& disk)
      : machine_wrapper(std::move(inner)), disk_(&disk) {}

  void prune(machine_state& state) const override {
    machine_wrapper::prune(state);
    if (!needs_pruning(state))
      disk_->compact_after_next_write();
  }

private:
  disk_backed* disk_;
};

}  // namespace

group::group(const node_setup& node, group_setup setup, role_runner& runner)
    : node_(node), setup_(std::move(setup)), runner_(runner) {}

void recover_and_run(std::unique_ptr<any_role> role, const role_identity& who, const journal& saved,
                     role_runner& runner) {
  role->recover(*saved.view(who.at));
  runner.run(std::move(role), who);
}

void node_identity::learn(const std::vector<member>& others) {
  for (const auto& m : others)
    if (std::ranges::none_of(members, [&](const member& known) { return known.id == m.id; }))
      members.push_back(m);
}

void node_identity::learn_record(const wire::Epoch& record) {
  learn(members_of(record));
  if (!is_large_cluster(record))
    learn(observers_of(record));
}

std::shared_ptr<state_machine> group::make_machine() const {
  if (!setup_.shard)
    return node_.make_machine();
  const auto& row = *setup_.shard->row;
  auto machine = node_.shards.machines.at(row.machine())();
  if (auto* aware = dynamic_cast<shard_aware*>(machine.get()))
    aware->set_shard(keyspace_of_machine(row), row.shard());
  if (row.split_from() != 0) {
    if (auto* disk = disk_backed::of(*setup_.shard->state))
      machine = std::make_unique<compacting_machine>(std::move(machine), *disk);
    machine = make_pruning_machine(std::move(machine));
  }
  return make_scoped_machine(std::move(machine), row.shard(), row.shards());
}

role_limits group::memory() const {
  auto limits = node_.memory;
  if (setup_.shard)
    limits.set_share(setup_.shard->memory);
  return limits;
}

void group::start(node_identity& who) {
  const auto machine = make_machine();
  const auto token_boot = boot_for_tokens(node_.boot, setup_);
  const auto users = node_.users && !setup_.shard;
  replica_setup r;
  r.members = setup_.members;
  r.self = node_.self;
  r.epoch = setup_.epoch;
  r.boot = token_boot;
  if (!node_.http.empty() || !node_.protocols.empty()) {
    const auto own = node_.addresses.find(node_.name);
    r.seat = {node_.self, node_.name, node_.disk, own == node_.addresses.end() ? "" : own->second,
              node_.http};
    r.seat.etcd = node_.etcd;
    r.seat.etcd_member = node_.etcd_member;
    r.seat.level = node_.level;
    r.seat.protocols = node_.protocols;
    if (node_.shard_host != nullptr) {
      r.seat.zone = node_.shards.zone.empty() ? node_.name : node_.shards.zone;
      r.seat.holds_shards = node_.shards.holds_shards;
      for (const auto& [name, make] : node_.shards.machines)
        r.seat.machines.push_back(name);
    }
    std::ranges::move(feature_entries(*machine), std::back_inserter(r.seat.protocols));
  }
  r.protocol = setup_.shard ? setup_.shard->row->first().protocol() : node_.ordering->name;
  r.options = setup_.options;
  r.level = setup_.level;
  r.known = setup_.known;
  r.cannot_run = [find =
                      node_.find_protocol](const std::string& name,
                                           const std::map<std::string, std::string>& options) -> std::string {
    const auto* known = find ? find(name) : nullptr;
    if (known == nullptr)
      return "runs a program that does not know " + quoted(name) + ": update it first";
    const auto wrong = known->check_options(options);
    return wrong ? "does not take these options of " + name + ": " + wrong->message : "";
  };
  const auto protocol_named = [own = node_.ordering, find = node_.find_protocol](const std::string& name) {
    return name == own->name ? own : find ? find(name) : nullptr;
  };
  r.barriers_max = [protocol_named](const std::string& name) {
    const auto* known = protocol_named(name);
    return known == nullptr ? std::size_t{1} : known->barriers_max;
  };
  r.announces_lazily = [protocol_named](const std::string& name) {
    const auto* known = protocol_named(name);
    return known != nullptr && known->announces_lazily;
  };
  r.machine = machine;
  r.state = node_.state;
  r.timings = node_.timings;
  r.limits = node_.log;
  r.sessions = node_.sessions;
  r.memory = memory();
  r.users = node_.users;
  r.rules_changed = node_.rules_changed;
  r.secure_random = node_.secure_random;
  r.account = node_.account;
  auto program = node_.program;
  program.machine = {node_.machine};
  if (const auto* row = setup_.shard ? &*setup_.shard->row : nullptr)
    program.machine = {row->machine(), keyspace_of_machine(*row), row->shard(), row->shards()};
  r.program = program;
  r.may_follow_plan = node_.shards.may_follow_plan;
  r.threads = node_.execution_of ? node_.execution_of(setup_.id) : nullptr;
  r.announces_cluster = node_.shard_host != nullptr;
  if (setup_.shard)
    make_shard_replica(r, *setup_.shard, node_);
  auto log = std::make_unique<role_host<replica>>(std::move(r));
  const auto at = lasting_role(role_kind::replica, setup_.id);
  log->recover(*node_.saved->view(at));
  if (setup_.after_replay)
    setup_.after_replay();
  newest_ = log->role().newest();
  const auto epochs = log->role().epochs_to_run();
  for (const auto& own : epochs)
    who.learn(members_of(own.record));
  who.learn_record(newest_);
  // A crash may have come between a retirement and the end of what its roles had saved.
  retired_below_ = log->role().retired_below();
  if (retired_below_ > setup_.epoch)
    runner_.retire(setup_.id, retired_below_);

  auto everyone = members_of(newest_);
  for (const auto& m : setup_.known)
    if (std::ranges::none_of(everyone, [&](const member& known) { return known.id == m.id; }))
      everyone.push_back(m);
  runner_.run(std::move(log), who.of(at));
  runner_.run(std::make_unique<role_host<reader>>(machine, node_.answers, users, setup_.shard.has_value(),
                                                  node_.offload_of ? node_.offload_of(setup_.id) : nullptr,
                                                  node_.readers, std::move(program)),
              who.of(lasting_role(role_kind::reader, setup_.id)));
  runner_.run(std::make_unique<role_host<feed>>(node_.self, std::string{machine->name()}, machine->events(),
                                                memory(), users, machine),
              who.of(lasting_role(role_kind::feed, setup_.id)));
  runner_.run(std::make_unique<role_host<timekeeper>>(node_.self, token_boot, machine, node_.account,
                                                      setup_.shard.has_value()),
              who.of(lasting_role(role_kind::timekeeper, setup_.id)));
  // The node's strategy and sources are meant for group 0. A new shard replica must follow the log without delay.
  const auto* strategy = setup_.shard ? sync::find_strategy("push-pull") : node_.catching_up;
  recover_and_run(
      strategy->make({std::move(everyone), node_.self, token_boot, node_.timings.pull_again, node_.memory,
                      node_.account, setup_.shard ? sync::strategy_options{} : node_.sync_options,
                      std::bind_front(node_.intake, setup_.id)}),
      who.of(lasting_role(role_kind::sync, setup_.id)), *node_.saved, runner_);
  for (const auto& own : epochs)
    run_epoch(own.record, own.at, who);
}

void group::begin(const wire::Epoch& record, cursor at, const node_identity& who) {
  newest_ = record;
  if (may_vote(node_.self, record, retired_below_))
    run_epoch(record, at, who);
}

void group::retire(epoch_id below) {
  retired_below_ = std::max(retired_below_, below);
  running_.erase(running_.begin(), running_.lower_bound(below.value));
  runner_.retire(setup_.id, below);
}

void group::run_epoch(const wire::Epoch& record, cursor at, const node_identity& who) {
  if (!running_.insert(record.number()).second)
    return;
  const auto* ordering =
      record.protocol() == node_.ordering->name ? node_.ordering : node_.find_protocol(record.protocol());
  if (ordering == nullptr)
    fatal_storage_error(
        (setup_.shard ? "the keyspace " + quorate::quoted(setup_.shard->row->keyspace()) : "the cluster") +
        " needs the protocol " + quorate::quoted(record.protocol()) +
        ", which this program lacks; start this node with a program that registers it");
  protocol_context context;
  context.group = setup_.id;
  context.epoch = epoch_id{record.number()};
  context.members = members_of(record);
  context.self = node_.self;
  context.boot = node_.boot;
  context.start = at;
  context.options = options_of(record);
  context.limits = memory();
  context.account = node_.account;
  context.level = record.level();
  for (auto& role : ordering->make_roles(context)) {
    const auto where = address_of(role->kind(), {setup_.id, context.epoch, role->kind()});
    recover_and_run(std::move(role), who.of(where, context.members), *node_.saved, runner_);
  }
}

}  // namespace quorate
