// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/placement/parent_replica.hpp"

#include "runtime/shards/parent_retention.hpp"
#include "runtime/shards/shard_room.hpp"

#include <algorithm>

namespace quorate {

bool must_copy_child(const shards::Shard& child, const shards::Shard& parent, node_id self,
                     const wire::Epoch& cluster, const health_changed& peers) {
  const auto is_up = [&](node_id node) {
    const auto health = peers.nodes.find(node);
    return node != self && is_in_record(cluster, node) &&
           (health == peers.nodes.end() || health->second.reachable);
  };
  const auto has_child = [&](const wire::Member& holder) {
    const node_id node{holder.id()};
    const auto* report = find_report(peers.reports, node, group_id{child.group()});
    return report != nullptr && has_inherited_state(report->epoch) &&
           report->state < replica_state::quarantined && is_up(node);
  };
  const auto may_have_seal = [&](const wire::Member& holder) {
    const node_id node{holder.id()};
    const auto* report = find_report(peers.reports, node, group_id{parent.group()});
    return is_up(node) &&
           (report == nullptr || (report->state != replica_state::stopped && !report->lacks_seal));
  };
  return std::ranges::any_of(child.holders(), has_child) &&
         std::ranges::none_of(parent.holders(), may_have_seal);
}

}  // namespace quorate
