// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/cluster_announcer.hpp"

#include "actors/limits.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// Members report to each observer once a second.
constexpr duration members_silent_after = std::chrono::seconds{5};

/// A node that has just joined executes the log from before its admission. IDs are given out in ascending order, except
/// the highest ones, which belong to nodes outside any cluster.
bool precedes_admission(const wire::Epoch& record, node_id node) {
  return node.value >= record.next_node() &&
         node.value < limits::node_numbers_max - limits::configured_nodes_max;
}

}  // namespace

void cluster_announcer::announce(const replica_view& group, replica_out& o) {
  // A diverged state may hold a wrong map, and acting on it could erase data.
  if (!group.setup.announces_cluster || group.quarantine.active())
    return;
  cluster_changed now{group.state.shards(), group.roster.record, group.state.rules()};
  if (now.map == announced_.map && now.record == announced_.record && now.rules == announced_.rules)
    return;
  if (!group.is_member() && !group.follows() && !precedes_admission(group.state.record(), group.self()))
    now.moved = group.why_moved().view();
  announced_ = now;
  o.send_now(group.self(), std::move(now));  // a majority has executed batches on disk
}

bool cluster_announcer::may_have_been_removed(const replica_view& group, time_point now) const {
  const auto is_heard = [&](node_id node) {
    const auto at = group.peers.heard_at(node);
    return at && now - *at < members_silent_after;
  };
  // A removed node may have executed the start of a later epoch. It is not safe to stop until it hears of the close.
  if (!group.setup.shard && !group.follows() && group.epochs.closed_below() < group.epoch() &&
      std::ranges::none_of(group.roster.recipients, is_heard))
    return true;
  const auto& map = announced_.map;
  if (!map || map->keyspaces().empty())
    return false;
  const auto is_held = [&](const shard_row& row) { return is_holder(*row, group.self()); };
  // After a forced removal, the plans that release its replicas come later in the log.
  return std::ranges::none_of(group.roster.recipients, is_heard) &&
         (group.follows() || std::ranges::any_of(map->rows(), is_held));
}

}  // namespace quorate
