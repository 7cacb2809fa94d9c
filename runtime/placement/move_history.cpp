// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/placement/move_history.hpp"

#include "runtime/shards/shard_health.hpp"
#include "runtime/shards/shard_room.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

void move_history::failed_copy::fail(time_point now) {
  if (!std::exchange(barred, true))
    bar = std::clamp(4 * bar, bar_min, bar_max);
  until = now + bar;
}

void move_history::observe(const shard_view& view, time_point now) {
  std::erase_if(failed_, [&](const auto& one) { return !view.map->find(one.first); });
  std::erase_if(moved_, [&](const auto& one) { return !view.map->find(one.first); });
  std::map<node_id, full_node> full;
  for (const auto& [node, health] : view.health) {
    if (health.disk < disk_level::full)
      continue;
    auto& state = full[node] =
        full_.try_emplace(node, full_node{0, std::nullopt, now + sizes_settle_within}).first->second;
    std::size_t replicas = 0;
    for (const auto& row : view.map->held_by(node)) {
      if (std::ranges::count(newest_epoch_of(*row, view.reports).members, node) > 0)
        ++replicas;
      else if (is_target(*row, node))
        failed_[group_id{row->group()}][node].fail(now);
    }
    if (replicas < std::exchange(state.replicas, replicas))
      state.erasing_until = now + erasure_time;
  }
  full_ = std::move(full);
}

void move_history::observe_copies(const shard_view& view, time_point now) {
  const auto before = std::exchange(stalled_, {});
  for (const auto& row : view.map->rows()) {
    const group_id group{row->group()};
    if (is_stable(*row)) {
      if (const auto moved = moved_.find(group); moved != moved_.end() && !moved->second.settled_at)
        moved->second.settled_at = now + sizes_settle_within;
      continue;
    }
    moved_[group] = {std::max(bytes_before_move(group), shard_bytes(*row, view.reports)), std::nullopt};
    const auto members = newest_epoch_of(*row, view.reports).members;
    for (const auto& member : row->target()) {
      const node_id node{member.id()};
      const auto* replica = find_report(view.reports, node, group);
      if (replica == nullptr || std::ranges::count(members, node) > 0 ||
          replica->state == replica_state::serving)
        continue;
      const auto free = view.reports.at(node)->room.free_bytes;
      const auto copied = replica->load.bytes;
      if (!free || copied + *free >= shard_bytes(*row, view.reports))
        continue;
      const auto known = before.find({group, node});
      const auto since = known != before.end() && copied <= known->second.bytes ? known->second.since : now;
      if (now - since >= stall_max)
        failed_[group][node].fail(now);
      else
        stalled_[{group, node}] = {copied, since};
    }
  }
}

std::set<node_id> move_history::barred(group_id group) const {
  std::set<node_id> nodes;
  if (const auto found = failed_.find(group); found != failed_.end())
    for (const auto& [node, copy] : found->second)
      if (copy.barred)
        nodes.insert(node);
  return nodes;
}

std::uint64_t move_history::bytes_before_move(group_id group) const {
  const auto found = moved_.find(group);
  return found == moved_.end() ? 0 : found->second.bytes;
}

bool move_history::is_erasing(node_id node) const {
  const auto found = full_.find(node);
  return found != full_.end() && found->second.erasing_until;
}

bool move_history::has_just_filled(node_id node) const {
  const auto found = full_.find(node);
  return found != full_.end() && found->second.new_until;
}

time_point move_history::expire(time_point now) {
  auto next = time_point::max();
  for (auto& [group, copies] : failed_) {
    std::erase_if(copies, [&](const auto& one) { return one.second.until + bar_max <= now; });
    for (auto& [node, copy] : copies) {
      copy.barred = copy.barred && copy.until > now;
      if (copy.barred)
        next = std::min(next, copy.until);
    }
  }
  std::erase_if(moved_, [&](const auto& one) {
    return one.second.bytes == 0 || one.second.settled_at.value_or(time_point::max()) <= now;
  });
  for (const auto& [group, moved] : moved_)
    next = std::min(next, moved.settled_at.value_or(next));
  for (const auto& [copy, stall] : stalled_)
    next = std::min(next, stall.since + stall_max);
  for (auto& [node, state] : full_)
    for (auto* until : {&state.erasing_until, &state.new_until}) {
      if (*until && **until <= now)
        until->reset();
      next = std::min(next, until->value_or(next));
    }
  return next;
}

}  // namespace quorate
