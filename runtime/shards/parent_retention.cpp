// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/shards/parent_retention.hpp"

#include "runtime/shards/shard_ancestry.hpp"
#include "runtime/shards/shard_room.hpp"

#include <algorithm>

namespace quorate {

bool has_inherited_state(epoch_id executed) {
  // A replica without state reports the first epoch too, which it takes from its row.
  return executed.value > first_epoch_of_child;
}

bool lacks_descendant(const shards::Shard& parent, node_id node, const shard_map& map,
                      const std::function<epoch_id(group_id)>& executed_epoch) {
  const auto lacks = [&](group_id group) {
    const auto child = map.find(group);
    if (!child || child->shards() != 2 * parent.shards() || !is_holder(*child, node) ||
        has_inherited_state(executed_epoch(group)))
      return false;
    return !is_parent(*child) || lacks_descendant(*child, node, map, executed_epoch);
  };
  return is_parent(parent) &&
         (lacks(group_id{parent.first_child()}) || lacks(group_id{parent.first_child() + 1}));
}

std::vector<node_id> nodes_needing_parent(const shards::Shard& parent, const shard_view& view) {
  std::vector<node_id> needing;
  for (const auto& holder : parent.holders()) {
    const node_id node{holder.id()};
    const auto reported_epoch = [&](group_id group) {
      const auto* report = find_report(view.reports, node, group);
      return report != nullptr ? report->epoch : epoch_id{};
    };
    if (lacks_descendant(parent, node, *view.map, reported_epoch) && is_in_record(*view.record, node))
      needing.push_back(node);
  }
  return needing;
}

std::vector<node_id> absent_nodes_needing_parent(const shards::Shard& parent, const shard_view& view) {
  auto nodes = nodes_needing_parent(parent, view);
  std::erase_if(nodes, [&](node_id node) { return !view.map->is_unheard(node); });
  return nodes;
}

bool is_read_by_backup(const shards::Shard& parent, const shard_view& view) {
  return std::ranges::any_of(parent.holders(), [&](const wire::Member& holder) {
    const node_id node{holder.id()};
    const auto* report = find_report(view.reports, node, group_id{parent.group()});
    return report != nullptr && report->serves_backup && !view.map->is_unheard(node) &&
           is_in_record(*view.record, node);
  });
}

bool has_replaced_descendant(const shards::Shard& row, const shard_map& map) {
  const auto* keyspace = map.find(row.keyspace());
  // A later keyspace of the same name has other keys.
  if (keyspace == nullptr || keyspace->settings.created() > row.version() ||
      keyspace->shards.size() <= row.shards() || !descends_from(keyspace->shards.size(), row.shards()))
    return false;
  return std::ranges::any_of(keyspace->shards, [&](const shard_row& one) {
    return one->parent() == 0 && ancestor_shard(one->shard(), one->shards(), row.shards()) == row.shard();
  });
}

}  // namespace quorate
