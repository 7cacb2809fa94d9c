// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/shard_duties.hpp"

#include "protocols/quorum.hpp"
#include "runtime/members/epoch_record.hpp"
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
  return !is_stable(row) || row.dropping() || row.plan() != record.plan() ||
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

std::optional<shard_progress> shard_duties::changed(const shard_progress& now) {
  if (reported_ == now)
    return std::nullopt;
  reported_ = now;
  return now;
}

}  // namespace quorate
