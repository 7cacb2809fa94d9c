// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/shards/capacity_status.hpp"

#include "actors/wording.hpp"
#include "runtime/shards/parent_retention.hpp"
#include "runtime/shards/shard_health.hpp"
#include "runtime/shards/shard_room.hpp"
#include "runtime/shards/wait_text.hpp"

#include <algorithm>

namespace quorate {

capacity_status::capacity_status(const shard_view& view) : view_(view), nodes_(nodes_in(*view.record)) {
  for (const auto& row : view.map->rows())
    for (const auto& node : row->target())
      ++replicas_[node_id{node.id()}];
  for (const auto& row : view.map->parents())
    for (const auto& node : row->target())
      ++parents_[node_id{node.id()}];
}

node_room capacity_status::room_of(node_id node) const {
  const auto report = view_.reports.find(node);
  auto room = report == view_.reports.end() ? node_room{} : report->second->room;
  room.replicas_max = room.replicas_max.value_or(limits::replicas_of_node_max);
  return room;
}

std::size_t capacity_status::replicas_on(node_id node) const {
  const auto found = replicas_.find(node);
  return found == replicas_.end() ? 0 : found->second;
}

std::size_t capacity_status::parents_on(node_id node) const {
  const auto found = parents_.find(node);
  return found == parents_.end() ? 0 : found->second;
}

bool capacity_status::is_full(node_id node) const {
  const auto health = view_.health.find(node);
  return health != view_.health.end() ? health->second.disk >= disk_level::full : view_.map->is_full(node);
}

std::string capacity_status::why_over_limit(node_id node) const {
  const auto limit = *room_of(node).replicas_max;
  if (replicas_on(node) <= limit)
    return {};
  return "has " + std::to_string(replicas_on(node)) + " replicas, but file descriptors for " +
         std::to_string(limit) + " (ulimit -n)";
}

std::string capacity_status::why_cannot_take(node_id node, const shards::Shard& row) const {
  if (is_full(node))
    return "has a full disk";
  const auto room = room_of(node);
  if (replicas_on(node) + parents_on(node) >= *room.replicas_max)
    return "holds its limit of " + std::to_string(*room.replicas_max) + " replicas" +
           (*room.replicas_max < limits::replicas_of_node_max ? " (ulimit -n)" : "");
  if (room.free_bytes && *room.free_bytes < space_for_copy(shard_bytes(row, view_.reports)))
    return "has disk space for only " + std::to_string(*room.free_bytes >> 20) + " MiB of replicas";
  return {};
}

bool capacity_status::lacks_open_files(node_id node) const {
  const auto limit = *room_of(node).replicas_max;
  return replicas_on(node) > limit ||
         (replicas_on(node) + parents_on(node) >= limit && limit < limits::replicas_of_node_max);
}

std::vector<std::string> capacity_status::why_replicas_stopped(const shards::Shard& row) const {
  std::vector<std::string> causes;
  for (const auto& member : row.target()) {
    const node_id node{member.id()};
    if (!is_stopped(view_.reports, node, group_id{row.group()}))
      continue;
    if (is_full(node))
      causes.push_back(member.name() + " has a full disk");
    else if (const auto why = why_over_limit(node); !why.empty())
      causes.push_back(member.name() + " " + why);
    else if (const auto free = room_of(node).free_bytes;
             free && *free + find_report(view_.reports, node, group_id{row.group()})->load.bytes <
                         shard_bytes(row, view_.reports))
      causes.push_back(member.name() + " has too little disk space to catch up");
  }
  return causes;
}

std::string capacity_status::why_shard_waits(const shards::Shard& row) const {
  constexpr std::size_t named_max = 3;
  auto causes = why_replicas_stopped(row);
  const auto stopped = !causes.empty();
  for (const auto& [id, node] : nodes_) {
    if (causes.size() >= named_max)
      break;
    if (!node->holds_shards() || is_target(row, id) || view_.map->is_draining(id))
      continue;
    if (const auto why = why_cannot_take(id, row); !why.empty())
      causes.push_back(node->name() + " " + why);
  }
  if (causes.empty())
    return {};
  return (stopped ? waiting_for("room there or on another node: ") : "") + listed(causes);
}

std::map<node_id, capacity_status::growth>
capacity_status::growth_by_doubling(const keyspace_entry& keyspace) const {
  std::map<node_id, growth> growths;
  for (const auto& [node, bytes] : space_promised_to_splits(*view_.map, view_.reports))
    growths[node].promised_bytes = bytes;
  for (const auto& row : view_.map->rows()) {
    const auto is_doubled = row->keyspace() == keyspace.settings.name();
    if (!is_doubled && is_stable(*row))
      continue;
    const auto members = newest_epoch_of(*row, view_.reports).members;
    for (const auto& member : row->target()) {
      const node_id node{member.id()};
      auto& more = growths[node];
      if (std::ranges::count(members, node) == 0)
        more.promised_bytes += shard_bytes(*row, view_.reports);
      if (is_doubled) {
        more.replicas += 2;
        more.bytes += space_for_children(*row, node, view_.reports);
      }
    }
  }
  for (const auto& parent : view_.map->parents())
    if (!absent_nodes_needing_parent(*parent, view_).empty())
      for (const auto& member : parent->target())
        ++growths[node_id{member.id()}].kept_parents;
  std::erase_if(growths,
                [&](const auto& one) { return one.second.replicas == 0 || !nodes_.contains(one.first); });
  return growths;
}

std::string capacity_status::why_cannot_grow(node_id node, const growth& more, bool with_parents) const {
  // The last report of a node that is down must not hold up the others.
  const auto is_down = view_.map->is_unheard(node);
  const auto room = is_down ? node_room{} : room_of(node);
  const std::size_t limit = room.replicas_max.value_or(limits::replicas_of_node_max);
  const auto replicas =
      replicas_on(node) + (with_parents ? parents_on(node) : more.kept_parents) + more.replicas;
  if (replicas > limit)
    return "would have " + std::to_string(replicas) + " replicas, but holds at most " +
           std::to_string(limit) + (limit < limits::replicas_of_node_max ? " (ulimit -n)" : "");
  if (!is_down && is_full(node))
    return "has a full disk";
  // How much space the end of an earlier split frees shows only then.
  if (!room.free_bytes || (!with_parents && parents_on(node) > more.kept_parents))
    return {};
  const auto free_bytes = *room.free_bytes - std::min(*room.free_bytes, more.promised_bytes);
  if (free_bytes >= more.bytes)
    return {};
  return "needs disk space for " + std::to_string((more.bytes >> 20) + 1) + " MiB of replicas" +
         (room.lacks_hard_links ? " (its file system has no hard links)" : "") + ", but has " +
         std::to_string(free_bytes >> 20) +
         " MiB beyond its disk reserve and what splits and moves will still take";
}

std::string capacity_status::why_cannot_double(const keyspace_entry& keyspace, bool with_parents) const {
  for (const auto& [node, more] : growth_by_doubling(keyspace))
    if (const auto why = why_cannot_grow(node, more, with_parents); !why.empty())
      return nodes_.at(node)->name() + " " + why +
             (more.kept_parents > 0 ? "; it keeps the old shards of a split for a node that is down" : "");
  return {};
}

std::string capacity_status::why_node_is_limited(node_id node) const {
  const auto described = nodes_.find(node);
  if (auto why = why_over_limit(node); !why.empty())
    return why;
  if (described == nodes_.end() || !described->second->holds_shards() || view_.map->is_draining(node) ||
      is_full(node))
    return {};
  const auto has_more = [&](const wire::Member& other) {
    return replicas_on(node_id{other.id()}) >= replicas_on(node) + 2;
  };
  std::string why;
  for (const auto& row : view_.map->rows()) {
    if (is_target(*row, node) || std::ranges::none_of(row->target(), has_more))
      continue;
    why = why_cannot_take(node, *row);
    if (why.empty())
      return {};
  }
  return why.empty() ? why : "does not get its share of the shards: it " + why;
}

}  // namespace quorate
