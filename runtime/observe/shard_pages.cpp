// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/observe/shard_pages.hpp"

#include "runtime/observe/snapshot_figures.hpp"
#include "runtime/observe/split_json.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <tuple>

namespace quorate {

namespace {

void add_load(nlohmann::ordered_json& entry, const std::optional<shard_load>& load) {
  if (!load)
    return;
  entry["bytes"] = load->bytes;
  if (load->keys)
    entry["keys"] = *load->keys;
  entry["writes_per_second"] = load->writes_per_second;
}

std::string holder_name(const shards::Shard* row, node_id node) {
  if (row != nullptr)
    for (const auto& holder : row->holders())
      if (holder.id() == node.value)
        return holder.name();
  return "#" + std::to_string(node.value);
}

}  // namespace

nlohmann::ordered_json shard_json(const shard_placement& shard) {
  nlohmann::ordered_json out{
      {"shard", shard.shard}, {"members", shard.members}, {"target", shard.target}, {"why", shard.why}};
  out["waits_for"] = to_string(shard.waits_for);
  if (!shard.available) {
    out["available"] = false;
    out["restorable"] = shard.health.restorable;
  }
  add_load(out, shard.health.load);
  auto replicas = nlohmann::ordered_json::array();
  for (const auto& one : shard.health.replicas) {
    replicas.push_back({{"node", one.name}, {"member", one.member}, {"state", to_string(one.state)}});
    add_load(replicas.back(), one.load);
  }
  out["replicas"] = std::move(replicas);
  return out;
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
        {"stalled_s", local.replica.stalled_for.count()},
        {"lag_ms", local.replica.lag.lag / std::chrono::milliseconds{1}},
        {"pace", to_string(local.replica.lag.pace)},
        {"queue_delay_ms", local.replica.lag.queue_delay / std::chrono::milliseconds{1}},
        {"member", record != nullptr && local.replica.member},
        {"group", group.value},
        {"epoch", record != nullptr ? record->number() : 0},
        {"quarantined", !local.replica.quarantine.empty()},
        {"copying_from", local.sync.source == node_id{} ? "" : holder_name(row.get(), local.sync.source)},
        {"received_bytes", local.sync.received_bytes}};
    auto& entry = ordered[{local.keyspace, local.shard, group}];
    if (row && is_parent(*row))
      entry["parent"] = true;
    if (local.replica.divergences > 0)
      entry["divergences"] = local.replica.divergences;
    add_snapshot_json(entry, local.sync.snapshot);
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
    const auto status = status_of(keyspace, *shards.view);
    auto rows = nlohmann::ordered_json::array();
    for (const auto& shard : status.shards) {
      rows.push_back(shard_json(shard));
      rows.back()["moving"] = !is_stable(*keyspace.shards[shard.shard]);
      rows.back()["available"] = shard.available;
    }
    out.push_back({{"name", name},
                   {"machine", status.machine},
                   {"protocol", status.protocol},
                   {"replicas", status.replicas},
                   {"stable", status.stable},
                   {"dropping", status.dropping},
                   {"shards", std::move(rows)}});
    add_split_json(status, out.back());
  }
  return out;
}

std::map<std::string, keyspace_figures> figures_by_keyspace(const shard_board::contents& shards) {
  std::map<std::string, keyspace_figures> out;
  if (shards.view)
    for (const auto& [name, keyspace] : shards.view->map->keyspaces()) {
      auto& figures = out[name];
      const shard_judge judge{*shards.view};
      for (const auto& row : keyspace.shards) {
        const auto health = judge.health_of(*row);
        const auto is_short =
            health.serving() < std::max<std::size_t>(keyspace.settings.replicas(), health.members());
        figures.degraded += health.available && is_short && !row->dropping() ? 1U : 0U;
        figures.moving += is_stable(*row) ? 0U : 1U;
        figures.unavailable += health.available ? 0U : 1U;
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
