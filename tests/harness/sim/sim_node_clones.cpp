// SPDX-License-Identifier: BSD-3-Clause
// How a simulated node makes a child's store from its parent's.
#include "actors/ensure.hpp"
#include "runtime/replica/shard_division.hpp"
#include "runtime/replica/state_restore.hpp"
#include "tests/harness/sim/sim_node.hpp"

namespace quorate::testing {

bool sim_node::awaits_clone(const box& message) {
  const auto* start = message.get<start_shard>();
  if (start == nullptr)
    return false;
  const group_id child{start->row->group()};
  if (const auto pending = cloning_.find(child); pending != cloning_.end()) {
    pending->second = *start;
    return true;
  }
  const auto has_store = disk_->shards().contains(child);
  const auto again = around_.mutants.clones_again && has_store && start->row->parent() != 0 &&
                     find(lasting_role(role_kind::replica, child)) == nullptr;
  if ((!start->from_parent || has_store) && !again)
    return false;
  const auto parent = disk_->shards().find(group_id{start->row->parent()});
  if (parent == disk_->shards().end()) {
    broken("split", quorate::text(id()) + " is to clone g" + std::to_string(child.value) +
                        " from a parent that it does not have");
    return false;
  }
  if (state_restore::awaited_index(parent->second))
    return false;
  cloning_.emplace(child, *start);
  ++around_.rare["split: a clone begins"];
  cluster_.replicas_change(id());
  after_disk(short_while(500, 20'000) + sync_extra_,
             [this, child, rows = parent->second.view()] { finish_clone(child, *rows); });
  return true;
}

void sim_node::finish_clone(group_id child, const store_view& parent) {
  const auto pending = cloning_.find(child);
  if (pending == cloning_.end() || dying_ || ((disk_broken_ || disk_full_ > 0) && !write_or_die({})))
    return;
  const auto row = pending->second.row;
  auto made = state_of_child(setup_.shards.machines.at(row->machine()), parent, *row);
  if (const auto* failed = std::get_if<failure>(&made))
    return broken("split", quorate::text(id()) + " cannot clone g" + std::to_string(child.value) + ": " +
                               failed->message);
  auto& first = std::get<child_state>(made);
  if (around_.mutants.edit_clone)
    around_.mutants.edit_clone(parent, first.changes);
  store_batch copy;
  parent.scan("", "", [&](std::string_view key, std::string_view value) {
    copy.put(std::string{key}, std::string{value});
    return true;
  });
  around_.log.line(around_.events.now(), quorate::text(id()),
                   "clones g" + std::to_string(child.value) + " at index " +
                       std::to_string(first.next.value));
  auto& state = disk_->shards()[child];
  // The checks see it as a snapshot, and so compare it with the other members' clones.
  watch_store(child, state);
  const auto other = std::get<0>(state.begin_other());
  const auto failed =
      other->fill(copy) || other->fill(first.changes) || other->settle() || state.take_other(first.next);
  ENSURE(!failed, "a store in memory does not take a clone");
  around_.shards->cloned(id(), child, parent, state);
  ++around_.rare["split: a clone is durable"];
  check_replica_fits(child);
  link_clone(child, group_id{row->parent()});
  cluster_.replicas_change(id());
  later(short_while(10, 2'000), [this, child] {
    if (const auto start = cloning_.extract(child); start && !dying_)
      assembly_->on(id(), box::of(std::move(start.mapped())));
  });
}

}  // namespace quorate::testing
