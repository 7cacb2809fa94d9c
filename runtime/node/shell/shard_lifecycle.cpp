// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/node/shell/shard_lifecycle.hpp"

#include "runtime/messages/shell/type_ids.hpp"
#include "runtime/replica/shard_division.hpp"

#include <caf/actor_system.hpp>
#include <caf/send.hpp>

#include <bit>
#include <utility>

namespace quorate {

namespace {

constexpr duration store_retry_min = std::chrono::milliseconds{20};
constexpr unsigned store_retry_doublings_max = 8;

/// From any thread. Does nothing once the actor has ended.
void run_on(const caf::actor_addr& node, std::function<void()> task) {
  if (const auto actor = caf::actor_cast<caf::actor>(node))
    caf::anon_send(actor, node_task{std::move(task)});
}

status failure_to_open(const shard_stores::opened& result) {
  const auto* failed = std::get_if<failure>(&result);
  return failed != nullptr ? status{*failed} : std::nullopt;
}

}  // namespace

void shard_lifecycle::start(const start_shard& request) {
  const group_id group{request.row->group()};
  auto& state = shards_[group];
  if (state.to_erase == shard::erasure::none && parts_.environment->shards.contains(group))
    return set_paused(group, request.paused);
  const auto awaits_clone = state.waiting_start && state.waiting_start->from_parent;
  state.waiting_start = request;
  state.waiting_start->from_parent = request.from_parent || awaits_clone;
  advance(group);
}

void shard_lifecycle::watch(group_id group, const caf::strong_actor_ptr& actor) {
  ++shards_.at(group).actors;
  actor->get()->attach_functor([this, group, node = parts_.self->address()] {
    run_on(node, [this, group] {
      --shards_.at(group).actors;
      advance(group);
    });
  });
}

store& shard_lifecycle::open_store(group_id group) {
  const auto found = parts_.stores->find(group);
  ENSURE(found, "group " + std::to_string(group.value) + " starts before its store is open");
  return *found;
}

void shard_lifecycle::erase_group(group_id group, bool set_aside) {
  auto& state = shards_[group];
  state.waiting_start.reset();
  state.set_aside = state.set_aside || set_aside;
  if (state.to_erase == shard::erasure::none)
    state.to_erase = shard::erasure::of_rows;
  parts_.board->remove(group);
  parts_.end_roles(group);
  advance(group);
}

void shard_lifecycle::set_paused(group_id group, bool paused) {
  if (std::exchange(shards_.at(group).paused, paused) == paused)
    return;
  if (parts_.mute)
    parts_.mute(group, paused);
  update_clock(group);
}

void shard_lifecycle::set_asleep(group_id group, bool asleep) {
  if (const auto state = shards_.find(group); state != shards_.end()) {
    state->second.wants_sleep = asleep;
    update_clock(group);
  }
}

void shard_lifecycle::update_clock(group_id group) {
  const auto& state = shards_.at(group);
  const auto asleep = state.wants_sleep || state.paused;
  const auto found = parts_.environment->shards.find(group);
  if (found == parts_.environment->shards.end() || found->second.clock->asleep() == asleep)
    return;
  found->second.clock->set_asleep(asleep);
  parts_.board->set_asleep(group, asleep);
  if (!asleep)
    for (const auto& [address, actor] : parts_.environment->links->own().handles(group))
      caf::anon_send(caf::actor_cast<caf::actor>(actor), start_role{});
}

void shard_lifecycle::advance(group_id group) {
  const auto found = shards_.find(group);
  if (found == shards_.end() || found->second.busy)
    return;
  auto& state = found->second;
  switch (state.to_erase) {
  case shard::erasure::of_rows:
    // All that the roles have saved is then ahead of the erasure in the journal's mailbox.
    if (state.actors > 0)
      return;
    parts_.environment->shards.erase(group);
    state.busy = true;
    caf::anon_send(parts_.environment->journal,
                   journal_write{erasure_of_group(group), true, group.value,
                                 caf::actor_cast<caf::strong_actor_ptr>(parts_.self)});
    return;
  case shard::erasure::of_store:
    run_step(
        group, [group, aside = state.set_aside](shard_stores& stores) { return stores.erase(group, aside); },
        [this, group] {
          set_paused(group, false);
          auto next = std::move(shards_.extract(group).mapped().waiting_start);
          if (next)
            shards_[group].waiting_start = std::move(next);
          parts_.erased(group);
        });
    return;
  case shard::erasure::none:
    if (!state.waiting_start)
      return;
    run_step(group, opening_step(*state.waiting_start), [this, group] { run_waiting_start(group); });
  }
}  // NOLINT(clang-analyzer-cplusplus.NewDeleteLeaks): the step is a std::function, which frees its target

shard_lifecycle::store_step shard_lifecycle::opening_step(const start_shard& request) const {
  const auto& row = request.row;
  const auto parent = shards_.find(group_id{row->parent()});
  const auto machine = parts_.machines.find(row->machine());
  // Once the parent is being erased, a child without a store starts without a vote, and fetches its state.
  if (!request.from_parent || parent == shards_.end() || parent->second.to_erase != shard::erasure::none ||
      machine == parts_.machines.end())
    return [row](shard_stores& stores) { return failure_to_open(stores.open(*row)); };
  return [row, make = machine->second](shard_stores& stores) {
    auto failed = failure_to_open(
        stores.clone(*row, [&](const store_view& sealed) { return state_of_child(make, sealed, *row); }));
    if (failed)
      failed->message = "shard " + std::to_string(row->shard()) + " of keyspace " + row->keyspace() +
                        " cannot be cloned from its parent: " + failed->message;
    return failed;
  };
}

void shard_lifecycle::rows_erased(const journal_done& done) {
  const group_id group{static_cast<group_id::rep>(done.ticket)};
  auto& state = shards_.at(group);
  state.busy = false;
  state.to_erase = shard::erasure::of_store;
  advance(group);
}

void shard_lifecycle::run_step(group_id group, store_step step, std::function<void()> on_success) {
  shards_.at(group).busy = true;
  auto work = [this, group, step = std::move(step), on_success = std::move(on_success),
               stores = parts_.stores, node = parts_.self->address()] {
    status failed;
    try {
      failed = step(*stores);
    } catch (const std::exception& e) {
      failed = failure{errc::io_failed, e.what()};
    } catch (...) {
      // A fatal storage error, which has been reported to the node's owner.
      return;
    }
    run_on(node, [this, group, failed = std::move(failed), on_success] {
      if (failed) {
        retry_later(group, *failed);
        return;
      }
      auto& state = shards_.at(group);
      state.busy = false;
      state.failures = 0;
      on_success();
      advance(group);
    });
  };
  if (parts_.disk_work != nullptr)
    parts_.disk_work->post(std::move(work));
  else
    work();
}

void shard_lifecycle::retry_later(group_id group, const failure& why) {
  auto& state = shards_.at(group);
  const auto failures = ++state.failures;
  // Views of a store usually close within moments.
  const auto expected = why.code == errc::in_use && failures <= store_retry_doublings_max;
  if (!expected && std::has_single_bit(failures))
    parts_.environment->log(severity::error, "storage", why.message + "; trying again");
  if (!expected && failures > 1 && state.waiting_start && state.to_erase == shard::erasure::none)
    parts_.board->set_store_failure(*state.waiting_start->row, why.message);
  parts_.self->run_delayed(store_retry_min * (1 << std::min(failures, store_retry_doublings_max)),
                           [this, group] {
                             shards_.at(group).busy = false;
                             advance(group);
                           });
}

void shard_lifecycle::run_waiting_start(group_id group) {
  auto& state = shards_.at(group);
  if (state.to_erase != shard::erasure::none || !state.waiting_start)
    return;
  const auto request = std::move(*state.waiting_start);
  state.waiting_start.reset();
  parts_.environment->shards[group] = {std::make_shared<shard_clock>(parts_.self->clock()), ++starts_,
                                       parts_.stores->find(group)};
  parts_.board->add(*request.row);
  parts_.run_roles(request);
}

}  // namespace quorate
