// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/restored_shards.hpp"

#include "actors/wording.hpp"
#include "runtime/shards/shard_ancestry.hpp"
#include "runtime/shards/shard_limits.hpp"

#include <algorithm>

namespace quorate::cli {

namespace {

/// How many more replicas of a keyspace with so many shards the nodes can take.
std::uint64_t room_for_replicas(const std::vector<node_report>& nodes, const node_report& reference,
                                std::uint64_t shards) {
  std::uint64_t room = 0;
  for (const auto* list : {"members", "observers"})
    for (const auto& node : list_of(reference.view, list)) {
      if (!node.value("holds_shards", false) || node.value("draining", false))
        continue;
      std::uint64_t most = limits::replicas_of_node_max;
      std::uint64_t held = 0;
      for (const auto& report : nodes)
        if (report.responded() && report.name() == text_of(node, "name") &&
            report.view.contains("shard_capacity")) {
          most = report.view.at("shard_capacity").value("replicas_max", most);
          held = list_of(report.view, "shards").size();
        }
      room += std::min(shards, most - std::min(most, held));
    }
  return room;
}

/// `replicas` of each shard are new. The nodes check all this again, but only after an upload.
void require_support(const shard_replacer& cluster, std::uint64_t shards, std::uint64_t replicas) {
  const auto reference = std::ranges::find_if(cluster.nodes(), [](const node_report& node) {
    return node.responded() && node.view.value("founded", true) && !node.view.value("fenced", false);
  });
  if (reference == cluster.nodes().end())
    return;
  if (reference->view.value("level", 0U) < shard_split_level)
    throw std::runtime_error{"nothing was restored: more shards need feature level " +
                             std::to_string(shard_split_level) +
                             "; upgrade all nodes, and raise it with quorate level"};
  if (const auto room = room_for_replicas(cluster.nodes(), *reference, shards); room < shards * replicas)
    throw std::runtime_error{"nothing was restored: " + count_text(shards, "shard") + " need " +
                             std::to_string(shards * replicas) + " replicas, and the nodes can take " +
                             std::to_string(room) + "; add nodes, or lower --shards or --replicas"};
}

}  // namespace

parameter restored_shards_option() {
  return number_value("--shards", "Number of shards: the backup's times 2, 4, 8, ... (default: the "
                                  "keyspace's, or else the backup's)")
      .between(1, limits::shards_max);
}

std::uint32_t restored_shard_count(const invocation& args, const shard_replacer& cluster,
                                   const backup_manifest& backup) {
  const auto& existing = cluster.keyspace();
  const auto saved = backup.shards.size();
  const auto count = args.has("--shards") ? args.number("--shards")
                     : existing           ? existing->shards.size()
                                          : saved;
  if (args.has("--shards") && !descends_from(count, saved)) {
    std::vector<std::string> possible;
    for (auto shards = saved; shards != 0 && shards <= limits::shards_max; shards *= 2)
      possible.push_back(std::to_string(shards));
    throw std::runtime_error{"nothing was restored: the backup has " + count_text(saved, "shard") +
                             ", which can only be doubled, so --shards must be one of " + listed(possible)};
  }
  if (existing && existing->shards.size() != count)
    throw std::runtime_error{"nothing was restored: the keyspace " + existing->info.name + " has " +
                             count_text(existing->shards.size(), "shard") + "; to give it " +
                             std::to_string(count) + ", drop it first, or restore under another name"};
  if (existing && (!descends_from(count, saved) || existing->info.machine != backup.machine))
    throw std::runtime_error{
        "the keyspace " + existing->info.name +
        " has another number of shards or another machine than the backup; restore under another name"};
  const auto replicas = args.has("--replicas") ? args.number("--replicas") : backup.replicas;
  if (count != saved)
    require_support(cluster, count, existing ? 0 : replicas);
  return static_cast<std::uint32_t>(count);
}

}  // namespace quorate::cli
