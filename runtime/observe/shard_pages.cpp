// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/observe/shard_pages.hpp"

#include "runtime/shards/keyspace_status.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <tuple>

namespace quorate {

namespace {

std::vector<node_id> last_stable_members(const shards::Shard& row) {
  std::vector<node_id> ids;
  for (const auto id : row.stable_members())
    ids.emplace_back(id);
  if (ids.empty())
    for (const auto& first : row.first().members())
      ids.emplace_back(first.id());
  return ids;
}

std::string holder_name(const shards::Shard* row, node_id node) {
  if (row != nullptr)
    for (const auto& holder : row->holders())
      if (holder.id() == node.value)
        return holder.name();
  return "#" + std::to_string(node.value);
}

}  // namespace

bool shard_available(const shards::Shard& row, const shard_view& view) {
  const auto members = last_stable_members(row);
  const auto reachable = std::ranges::count_if(members, [&](node_id id) {
    const auto known = view.health.find(id);
    return known != view.health.end() ? known->second.reachable : !view.map->is_unheard(id);
  });
  return 2 * reachable > std::ssize(members);
}

nlohmann::ordered_json local_shards_json(const shard_board::contents& shards) {
  std::map<std::tuple<std::string_view, std::uint32_t, group_id>, nlohmann::ordered_json> ordered;
  for (const auto& [group, local] : shards.replicas) {
    const auto* record = local.replica.epoch.get();
    const auto row = shards.view ? shards.view->map->find(group) : nullptr;
    ordered[{local.keyspace, local.shard, group}] = {
        {"keyspace", local.keyspace},
        {"shard", local.shard},
        {"protocol", record != nullptr ? record->protocol() : ""},
        {"applied", local.replica.next},
        {"asleep", local.asleep},
        {"member", record != nullptr && local.replica.member},
        {"group", group.value},
        {"epoch", record != nullptr ? record->number() : 0},
        {"quarantined", !local.replica.quarantine.empty()},
        {"copying_from", local.sync.source == node_id{} ? "" : holder_name(row.get(), local.sync.source)},
        {"received_bytes", local.sync.received_bytes}};
  }
  auto out = nlohmann::ordered_json::array();
  for (auto& [order, entry] : ordered)
    out.push_back(std::move(entry));
  return out;
}

nlohmann::ordered_json placement_json(const shard_board::contents& shards) {
  auto out = nlohmann::ordered_json::array();
  if (!shards.view)
    return out;
  for (const auto& [name, keyspace] : shards.view->map->keyspaces()) {
    const auto status = status_of(keyspace, *shards.view->map, *shards.view->record);
    auto rows = nlohmann::ordered_json::array();
    for (const auto& shard : status.shards) {
      const auto& row = *keyspace.shards[shard.shard];
      rows.push_back({{"shard", shard.shard},
                      {"members", shard.members},
                      {"target", shard.target},
                      {"moving", !is_stable(row)},
                      {"available", shard_available(row, *shards.view)},
                      {"why", shard.why}});
    }
    out.push_back({{"name", name},
                   {"machine", status.machine},
                   {"protocol", status.protocol},
                   {"replicas", status.replicas},
                   {"stable", status.stable},
                   {"dropping", status.dropping},
                   {"shards", std::move(rows)}});
  }
  return out;
}

std::map<std::string, keyspace_figures> figures_by_keyspace(const shard_board::contents& shards) {
  std::map<std::string, keyspace_figures> out;
  if (shards.view)
    for (const auto& [name, keyspace] : shards.view->map->keyspaces()) {
      auto& figures = out[name];
      for (const auto& row : keyspace.shards) {
        figures.moving += is_stable(*row) ? 0U : 1U;
        figures.unavailable += shard_available(*row, *shards.view) ? 0U : 1U;
      }
    }
  for (const auto& [group, local] : shards.replicas) {
    auto& figures = out[local.keyspace];
    ++figures.replicas;
    figures.awake += local.asleep ? 0U : 1U;
  }
  for (auto& [name, figures] : out)
    if (const auto totals = shards.totals.find(name); totals != shards.totals.end()) {
      figures.commands = totals->second.commands;
      figures.batches = totals->second.batches;
      figures.forwarded = totals->second.forwarded;
    }
  return out;
}

}  // namespace quorate
