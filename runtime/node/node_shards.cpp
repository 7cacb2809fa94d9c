// SPDX-License-Identifier: BSD-3-Clause
// Starts, updates and ends the groups of a node's shards.
#include "actors/role_host.hpp"
#include "runtime/framework/pools/pool_router.hpp"
#include "runtime/framework/pools/pool_service.hpp"
#include "runtime/node/group_replay.hpp"
#include "runtime/node/guarded_admission.hpp"
#include "runtime/node/node.hpp"
#include "runtime/placement/planner.hpp"
#include "runtime/placement/reconciler.hpp"
#include "runtime/routing/router.hpp"
#include "runtime/routing/shard_service.hpp"
#include "runtime/state/store_keys.hpp"

#include <algorithm>

namespace quorate {

void node::run_shard_roles() {
  run(std::make_unique<role_host<shard_service>>(shard_service_setup{setup_.self, setup_.boot}));
  auto admitting = setup_.shards;
  for (auto& [name, make] : admitting.machines)
    make = with_guarded_admission(std::move(make), name, setup_.program);
  run(std::make_unique<role_host<router>>(router_setup{setup_.self, setup_.boot, std::move(admitting),
                                                       setup_.clients, setup_.sessions.window, setup_.account,
                                                       setup_.answers, setup_.pools != nullptr}));
  run(std::make_unique<role_host<planner>>(planner_setup_of(setup_)));
  run(std::make_unique<role_host<reconciler>>(reconciler_setup{
      setup_.self, setup_.shards.move_bytes, setup_.measured, setup_.shards.keep_parents_for}));
  if (!setup_.pools)
    return;
  const pool_role_setup pools{setup_.self,   setup_.boot,    setup_.name,
                              setup_.pools,  setup_.clients, setup_.timings.suspect_after,
                              setup_.account};
  run(std::make_unique<role_host<pool_service>>(pools));
  run(std::make_unique<role_host<pool_router>>(pools));
}

void node::on(const start_shard& message) {
  const auto& row = *message.row;
  const group_id id{row.group()};
  if (shards_.contains(id))
    return setup_.shard_host->set_paused(id, message.paused);
  if (!setup_.shards.machines.contains(row.machine()))
    return;
  const auto& first = row.first();
  auto& state = setup_.shard_host->open_store(id);
  // A restored or cloned group begins with a state. A node that does not have it must not serve an empty one.
  const auto lacks_state =
      first.start() > 0 && is_member(first, setup_.self) && !state.get(store_keys::applied);
  const auto retired_below = std::max(message.retired_below, epoch_id{lacks_state ? first.number() + 1 : 0});
  auto setup = shard_group_setup({message.row, retired_below, &state, shard_starts_[id]++, shard_memory_});
  for (const auto& holder : row.holders())
    setup.known.push_back(member_of(holder));
  shard_memory_.set_replicas(shards_.size() + 1);
  identity_.learn(setup.known);
  shards_.try_emplace(id, setup_, std::move(setup), runner_).first->second.start(identity_);
  setup_.shard_host->set_paused(id, message.paused);
}

void node::on(const erase_shard& message) {
  shards_.erase(message.group);
  shard_memory_.set_replicas(shards_.size());
  setup_.shard_host->erase_group(message.group, message.set_aside);
}

void node::adopt(const group& shard) {
  // The replica last: the epoch's roles can be found by now.
  for (const auto role : {role_kind::sync, role_kind::replica}) {
    auto who = identity_.of(lasting_role(role, shard.id()));
    who.newest = shard.view();
    runner_.adopt(who);
  }
}

void node::on(group_id from, const epoch_began& message) {
  if (from == group_id{0}) {
    on(message);
  } else if (const auto shard = shards_.find(from); shard != shards_.end()) {
    meet(message.record);
    shard->second.begin(message.record, message.at, identity_);
    adopt(shard->second);
  }
}

void node::on(group_id from, const record_changed& message) {
  if (from == group_id{0})
    on(message);
  else if (const auto shard = shards_.find(from); shard != shards_.end())
    shard->second.observe(message.record);
}

void node::on(group_id from, const epochs_retired& message) {
  if (from == group_id{0})
    on(message);
  else if (const auto shard = shards_.find(from); shard != shards_.end())
    shard->second.retire(message.below);
}

void node::on(group_id from, const shard_sleeps& message) {
  if (shards_.contains(from))
    setup_.shard_host->set_asleep(from, message.asleep);
}

}  // namespace quorate
