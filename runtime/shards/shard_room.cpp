// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/shards/shard_room.hpp"

#include "runtime/shards/newest_members.hpp"
#include "runtime/shards/shard_ancestry.hpp"

#include <algorithm>

namespace quorate {

const replica_report* find_report(const reports_by_node& reports, node_id node, group_id group) {
  const auto report = reports.find(node);
  if (report == reports.end())
    return nullptr;
  const auto found = report->second->replicas.find(group);
  return found == report->second->replicas.end() ? nullptr : &found->second;
}

bool is_stopped(const reports_by_node& reports, node_id node, group_id group) {
  const auto* report = find_report(reports, node, group);
  return report != nullptr && report->state == replica_state::stopped;
}

std::uint64_t shard_bytes(const shards::Shard& row, const reports_by_node& reports) {
  std::uint64_t running = 0;
  std::uint64_t stopped = 0;
  visit_newest_members(row, reports, [&](node_id node) {
    if (const auto* report = find_report(reports, node, group_id{row.group()})) {
      auto& largest = report->state == replica_state::stopped ? stopped : running;
      largest = std::max(largest, report->load.bytes);
    }
  });
  return running > 0 ? running : stopped;
}

std::uint64_t space_for_children(const shards::Shard& row, node_id node, const reports_by_node& reports) {
  const auto report = reports.find(node);
  const auto copies_files = report != reports.end() && report->second->room.lacks_hard_links;
  const auto bytes = shard_bytes(row, reports);
  return space_for_copy(bytes) + (copies_files || row.level() < divided_history_level ? bytes : 0);
}

std::map<node_id, std::uint64_t> space_promised_to_splits(const shard_map& map,
                                                          const reports_by_node& reports) {
  std::map<node_id, std::uint64_t> promised;
  for (const auto& parent : map.parents())
    for (const auto& holder : parent->target()) {
      const node_id node{holder.id()};
      const auto is_unmeasured = [&](group_id group) {
        const auto child = map.find(group);
        const auto* report = find_report(reports, node, group);
        return child && is_holder(*child, node) &&
               (report == nullptr || (report->load.bytes == 0 && report->state != replica_state::stopped));
      };
      if (is_unmeasured(group_id{parent->first_child()}) ||
          is_unmeasured(group_id{parent->first_child() + 1}))
        promised[node] += space_for_children(*parent, node, reports);
    }
  return promised;
}

std::uint32_t fewest_cores(const shard_view& view) {
  std::uint32_t fewest = 0;
  for (const auto& [id, node] : nodes_in(*view.record)) {
    const auto report = view.reports.find(id);
    const auto cores = node->holds_shards() && report != view.reports.end() ? report->second->room.cores : 0;
    if (cores != 0 && (fewest == 0 || cores < fewest))
      fewest = cores;
  }
  return fewest;
}

bool majority_has_room(std::span<const node_id> members, group_id group, disk_level refused_from,
                       const health_by_node& health, const reports_by_node& reports, node_id without) {
  const auto able = std::ranges::count_if(members, [&](node_id node) {
    const auto known = health.find(node);
    if (node == without ||
        (known != health.end() && (!known->second.reachable || known->second.disk >= refused_from)))
      return false;
    const auto* report = find_report(reports, node, group);
    return report == nullptr ||
           (report->state != replica_state::stopped && report->state != replica_state::quarantined);
  });
  return 2 * static_cast<std::size_t>(able) > members.size();
}

bool has_room_for_split(std::span<const node_id> members, group_id group, const health_by_node& health,
                        const reports_by_node& reports) {
  const auto is_full = [&](node_id node) {
    const auto known = health.find(node);
    return known != health.end() && known->second.disk >= disk_level::full;
  };
  return std::ranges::none_of(members, is_full) ||
         majority_has_room(members, group, disk_level::full, health, reports);
}

}  // namespace quorate
