// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/observe/snapshot_figures.hpp"

#include "sync/copy_meter.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace quorate {

void add_snapshot_json(nlohmann::ordered_json& entry, const snapshot_progress& progress) {
  if (!progress.active)
    return;
  auto& out = entry["snapshot"];
  out["progress"] = sync::progress_text(progress);
  out["done_bytes"] = progress.done_bytes;
  if (progress.total_bytes > 0)
    out["total_bytes"] = progress.total_bytes;
  if (progress.left)
    out["remaining_s"] = progress.left->count();
  out["restarts"] = progress.restarts;
  out["state_dropped"] = progress.state_dropped;
  out["missing_bytes"] = progress.missing_bytes;
  if (!progress.obstacle.empty())
    out["obstacle"] = progress.obstacle;
}

snapshot_progress all_snapshots(const snapshot_progress& of_group_0, const shard_board::contents& shards) {
  auto all = of_group_0;
  for (const auto& [group, local] : shards.replicas) {
    const auto& one = local.sync.snapshot;
    all.active = all.active || one.active;
    all.done_bytes += one.done_bytes;
    all.total_bytes += one.total_bytes;
    all.left = std::max(all.left, one.left);
    all.restarts += one.restarts;
    all.missing_bytes += one.missing_bytes;
  }
  return all;
}

}  // namespace quorate
