// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/shard_duties.hpp"

#include "actors/shard_aware.hpp"
#include "protocols/quorum.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/replica/lag_meter.hpp"
#include "runtime/replica/replica_view.hpp"
#include "runtime/state/machine_view.hpp"

#include <algorithm>

namespace quorate {

std::vector<member> shard_duties::holders() const {
  std::vector<member> all;
  for (const auto& holder : assigned_.row->holders())
    all.push_back(member_of(holder));
  return all;
}

void shard_duties::track_copy(bool member, log_index next, const peer_progress& peers) {
  if (copying_ && !copy_until_ && assigned_.copy_bytes > 0) {
    const auto& row = *assigned_.row;
    for (const auto& holder : row.holders()) {
      const node_id node{holder.id()};
      // Another new replica is at position 0 too, which says nothing about the shard.
      const auto knows = peers.applied(node) > log_index{0} ||
                         std::ranges::find(row.stable_members(), node.value) != row.stable_members().end() ||
                         (row.stable_members().empty() && is_member(row.first(), node));
      if (node != self_ && knows && peers.heard_at(node))
        copy_until_ = std::max(copy_until_.value_or(log_index{0}), peers.applied(node));
    }
  }
  if (member || (copy_until_ && next >= *copy_until_))
    copying_ = false;
}

bool shard_duties::unsettled(const wire::Epoch& record, log_index next, const peer_progress& peers) const {
  const auto& row = *assigned_.row;
  const auto follows_row = !is_sealed(record);
  return (follows_row && (!is_stable(row) || row.dropping() || row.plan() != record.plan())) ||
         due_split_change(assigned_, record) ||
         std::ranges::any_of(record.members(), [&](const wire::Member& m) {
           const node_id node{m.id()};
           return node != self_ && !assigned_.unreachable.contains(node) &&
                  (!peers.heard_at(node) || peers.applied(node) != next);
         });
}

bool shard_duties::majority_unreachable(const wire::Epoch& record) const {
  const auto reachable = std::ranges::count_if(record.members(), [&](const wire::Member& m) {
    return !assigned_.unreachable.contains(node_id{m.id()});
  });
  return !majority{static_cast<std::size_t>(record.members_size())}.reached(
      static_cast<std::size_t>(reachable));
}

bool shard_duties::clock_awaited(const state_machine& machine, const changing_state& state, log_index next) {
  if (clocks_read_at_ != next) {
    clocks_read_at_ = next;
    const machine_view rows{state};
    clock_awaited_ = std::ranges::any_of(
        machine.clocks(rows), [](const machine_clock& clock) { return clock.awaited || clock.unfinished; });
  }
  return clock_awaited_;
}

void shard_duties::serve_store(const replica_view& group, time_point now) {
  if (group.quarantine.active())
    return;
  splitter.flush_for_seal(assigned_, group.state.record(), *group.setup.state, group.next(), now);
  if (!pruning_ || group.next() == log_index{0})
    return;
  const auto* hooks = dynamic_cast<const shard_aware*>(group.setup.machine.get());
  pruning_ = hooks != nullptr && hooks->needs_pruning(machine_view{*group.setup.state});
}

bool shard_duties::has_split_news(const wire::Epoch& record) const {
  const auto& split = record.split();
  return reported_ &&
         (reported_->split_step != split.step() || reported_->first_child.value != split.first_child());
}

std::optional<shard_progress> shard_duties::changed(const shard_progress& now) {
  if (reported_ == now)
    return std::nullopt;
  reported_ = now;
  return now;
}

std::optional<shard_progress> shard_duties::take_progress(const replica_view& group, const lag_meter& lag,
                                                          bool has_cut_views) {
  const auto& record = group.state.record();
  const auto member = group.is_member();
  track_copy(member, group.next(), group.peers);
  const auto is_closed = group.epochs.closed_below() >= group.epoch();
  shard_progress now{record.plan(), group.epoch(), member, is_closed, record.ended(), copying_};
  for (const auto& one : record.members())
    now.members.emplace_back(one.id());
  if (group.quarantine.active())
    now.state = group.quarantine.may_leave() ? replica_state::quarantined : replica_state::stopped;
  else if (!member)
    now.state = replica_state::copying;
  else if (!lag.has_heard_majority())
    now.state = replica_state::starting;
  else if (!lag.has_caught_up() || is_announcing || group.peers.is_lagging(self_))
    now.state = replica_state::catching_up;
  else
    now.state = replica_state::serving;
  now.behind = gap.is_behind(assigned_, record, group.next(), group.peers);
  now.load = load.figures();
  now.split_step = record.split().step();
  now.prepared = record.split().prepared();
  now.split_refusal = record.split().refusal();
  now.pruning = pruning_;
  now.serves_backup = has_cut_views && is_sealed(record);
  // A damaged state or a placeholder must not be cloned, and an end without children would mean a drop.
  if (!group.quarantine.active())
    now.first_child = group_id{record.split().first_child()};
  else if (is_sealed(record))
    now.ended = false;
  return changed(now);
}

bool shard_duties::needs_peers(const replica_view& group, bool is_watched) const {
  const auto& record = group.state.record();
  // A watch on a replica that is cut off must see time pass, so that it ends.
  return group.quarantine.active() || group.epochs.retired_below() < group.epoch() ||
         unsettled(record, group.next(), group.peers) || (is_watched && majority_unreachable(record));
}

std::optional<wire::Change> shard_duties::next_change(const replica_view& group, time_point now) {
  const auto& record = group.state.record();
  if (!group.takes_commands() || !group.epochs.is_open() || assigned_.paused ||
      (group.setup.may_follow_plan && !group.setup.may_follow_plan(*assigned_.row, record)))
    return std::nullopt;
  auto move = mover.next_change(assigned_, record, group.next(), group.peers, now);
  return move ? move : splitter.next_change(assigned_, record, now);
}

}  // namespace quorate
