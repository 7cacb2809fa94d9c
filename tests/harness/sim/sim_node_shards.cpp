// SPDX-License-Identifier: BSD-3-Clause
// How a simulated node runs, suspends and erases its shard replicas.
#include "tests/harness/sim/sim_node.hpp"

#include "actors/ensure.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/placement/reconciler.pb.h"
#include "runtime/replica/replica.hpp"
#include "runtime/state/store_keys.hpp"

#include <algorithm>
#include <utility>

namespace quorate::testing {

store& sim_node::open_store(group_id group) {
  if (erasing_.contains(group))
    broken("placement",
           quorate::text(id()) + " starts g" + std::to_string(group.value) + " while it erases it");
  const auto [opened, is_new] = disk_->shards().try_emplace(group);
  const auto restored = is_new && load_upload(group, opened->second);
  watch_store(group, opened->second);
  if (restored)
    tell_durable();
  // The replica applies its saved log before its first step.
  around_.shards->enter(group);
  if (is_new) {
    around_.log.line(around_.events.now(), quorate::text(id()), "creates g" + std::to_string(group.value));
    if (erased_.contains(group))
      ++around_.rare["shards: a replica returns to a node"];
    if (const auto row = around_.shards->map()->find(group);
        row && row->parent() != 0 && is_member(row->first(), id()))
      ++around_.rare["split: a member starts a child without its state"];
    check_replica_fits(group);
    cluster_.replicas_change(id());
  }
  return opened->second;
}

bool sim_node::load_upload(group_id group, store& state) {
  const auto row = around_.shards->map()->find(group);
  const auto upload = disk_->uploads().extract(row ? row->upload() : 0);
  if (!upload)
    return false;
  store_batch rows;
  upload.mapped().rows->scan("", "", [&](std::string_view key, std::string_view value) {
    rows.put(std::string{key}, std::string{value});
    return true;
  });
  const auto other = std::get<0>(state.begin_other());
  const auto failed = other->fill(rows) || other->settle() || state.take_other(upload.mapped().next);
  ENSURE(!failed, "a store in memory does not take a snapshot");
  return true;
}

void sim_node::record_assignments(const std::vector<journal_op>& ops) {
  for (const auto& op : ops)
    if (shards::Assignment saved; !op.erase &&
                                  std::string_view{op.key}.substr(key_prefix_bytes).starts_with('g') &&
                                  saved.ParseFromString(op.value) && saved.has_row())
      assignment_writes_.try_emplace({group_id{saved.row().group()}, saved.row().plan()},
                                     disk_->written() + 1);
}

/// The members add a node because of this report. If a crash undid the assignment, an older row could erase a
/// member's replica.
void sim_node::check_assignment_is_durable(group_id group, const box& sent) {
  const auto* report = sent.get<wire::Applied>();
  if (report == nullptr)
    return;
  const auto write = assignment_writes_.find({group, report->assigned()});
  if (write == assignment_writes_.end() || write->second > disk_->durable())
    broken("placement", quorate::text(id()) + " reports plan " + std::to_string(report->assigned()) +
                            " of g" + std::to_string(group.value) + " before its assignment is durable");
}

void sim_node::erase_group(group_id group, bool set_aside) {
  around_.log.line(around_.events.now(), quorate::text(id()),
                   (set_aside ? "sets aside g" : "erases g") + std::to_string(group.value));
  around_.shards->erases(id(), group, set_aside);
  if (!set_aside)
    around_.shards->check_copy_stays(id(), group, [this](group_id descendant) {
      const auto held = disk_->shards().find(descendant);
      return held != disk_->shards().end() && held->second.get(store_keys::applied);
    });
  erasing_.insert(group);
  cloning_.erase(group);
  if (groups_.contains(group))
    cluster_.replicas_change(id());
  // In a process the roles end asynchronously, and may handle more messages first.
  later(short_while(1, 2'000), [this, group, set_aside] {
    std::erase_if(roles_, [&](const auto& one) { return one.first.group == group; });
    std::erase_if(also_at_, [&](const auto& one) { return one.first.group == group; });
    groups_.erase(group);
    erased_.insert(group);
    tell(group, &check::erased, id(), disk_->id());
    erase_rows_and_store(group, set_aside);
  });
}

/// No role reads a store that was set aside, so the simulated disk does not keep it.
void sim_node::erase_rows_and_store(group_id group, bool set_aside) {
  const auto written = dying_ ? std::nullopt : write_or_die(erasure_of_group(group));
  if (!written)
    return;
  const auto report = [this, group, set_aside] {
    erasing_.erase(group);
    ++around_.rare[set_aside ? "shards: a replica is set aside" : "shards: a replica is erased"];
    const auto to = lasting_role(role_kind::reconciler);
    if (auto* role = find(to))
      deliver(role->identity().self, to, box::of(shard_erased{group}));
  };
  const auto erase_store = [this, group, report] {
    disk_->shards().erase(group);
    later(local_wait(), report);
  };
  await_sync({*written, {}, 0, 0, [this, erase_store] { later(short_while(100, 20'000), erase_store); }});
}

void sim_node::set_asleep(group_id group, bool asleep) {
  groups_.at(group).wants_sleep = asleep;
  update_clock(group);
}

void sim_node::set_paused(group_id group, bool paused) {
  if (std::exchange(groups_.at(group).paused, paused) != paused)
    ++around_.rare[paused ? "shards: a replica pauses" : "shards: a replica resumes"];
  update_clock(group);
}

bool sim_node::is_paused(group_id group) const {
  const auto found = groups_.find(group);
  return found != groups_.end() && found->second.paused;
}

void sim_node::update_clock(group_id group) {
  auto& hosted = groups_.at(group);
  const auto asleep = hosted.wants_sleep || hosted.paused;
  if (hosted.clock.asleep() == asleep)
    return;
  if (tracing())
    around_.log.line(around_.events.now(), quorate::text(id()),
                     "g" + std::to_string(group.value) + (asleep ? " sleeps" : " wakes"));
  if (!asleep)
    ++around_.rare["shards: a replica wakes"];
  hosted.clock.set_asleep(asleep, clock());
  hosted.timer_clock.set_asleep(asleep, around_.events.now());
  for (const auto& due : std::exchange(hosted.parked, {}))
    later(duration{0}, [this, due] { fire(due); });
}

duration sim_node::map_delay() {
  const auto left = around_.plan.faults_for - around_.events.now();
  const auto most = std::min(around_.plan.shards.map_delay_max, left);
  if (most <= duration{0} || !knows_keyspaces_ || !prng_.chance(10))
    return {};
  return duration{prng_.below(static_cast<std::uint64_t>(most.count()))};
}

bool sim_node::asleep(group_id group) const {
  const auto found = groups_.find(group);
  return found != groups_.end() && found->second.clock.asleep();
}

sim_node::hosted_group* sim_node::sleeps_with(const role_address& role) {
  return role.group == group_id{0} || role.role == role_kind::feed ? nullptr : &groups_.at(role.group);
}

time_point sim_node::begin_step(const role_address& role) {
  *read_bytes_ = 0;
  if (around_.shards != nullptr)
    around_.shards->enter(role.group);
  const auto* group = sleeps_with(role);
  return group == nullptr ? clock() : group->clock.now(clock());
}

}  // namespace quorate::testing
