// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/placement/due_reports.hpp"

#include "runtime/shards/map_claims.hpp"
#include "runtime/shards/shard_ancestry.hpp"

namespace quorate {

namespace {

/// Whether the map has yet to learn how the replica has answered the request to prepare a split.
bool has_split_answer(const shards::Shard& row, const shard_progress& progress, const shard_map& map) {
  if (row.split_step() == 0 || row.split_step() != progress.split_step || row.prepared() || row.ended() ||
      row.dropping() || row.lost())
    return false;
  // A parent keeps its step after a refusal.
  const auto* keyspace = map.find(row.keyspace());
  return !is_parent(row) || progress.prepared ||
         (keyspace != nullptr && keyspace->settings.split_refusal().empty());
}

}  // namespace

std::optional<shards::Report> due_claim(const shards::Shard& row, const shard_progress& progress,
                                        bool is_foreign, const cluster_changed& cluster) {
  if (row.dropping())
    return std::nullopt;
  const auto has_outlived = is_foreign || row.lost();
  // A child that cannot vote in its first epoch may have no state.
  const auto is_empty_child =
      row.parent() != 0 && !progress.member && progress.epoch.value <= first_epoch_of_child;
  // A member with a row of the lost history can order a seal even after the shard has been taken back.
  if (progress.first_child == group_id{0} && (!has_outlived || progress.ended || is_empty_child))
    return std::nullopt;
  shards::Report report;
  report.set_group(row.group());
  auto& claim = *report.mutable_claim();
  *claim.mutable_row() = row;
  claim.set_epoch(progress.epoch.value);
  claim.set_plan(progress.plan);
  claim.set_first_child(progress.first_child.value);
  for (const auto member : progress.members)
    claim.add_members(member.value);
  return is_new_claim(*cluster.map, *cluster.record, claim) ? std::optional{std::move(report)} : std::nullopt;
}

std::optional<shards::Report> due_report(const shards::Shard& row, const shard_progress& progress,
                                         const shard_map& map) {
  if (!progress.member)
    return std::nullopt;
  const auto finished = !row.dropping() && !is_stable(row) && progress.closed && progress.plan == row.plan();
  const auto ended = progress.ended && !row.ended();
  const auto answered = has_split_answer(row, progress, map);
  const auto pruned = row.pruning() && !progress.pruning && !row.dropping() && !row.lost();
  if (!finished && !ended && !answered && !pruned)
    return std::nullopt;
  shards::Report report;
  report.set_group(row.group());
  report.set_ended(ended);
  report.set_first_child(progress.first_child.value);
  report.set_pruned(pruned);
  if (answered) {
    report.set_split_step(progress.split_step);
    report.set_split_refusal(progress.split_refusal);
  }
  if (finished) {
    report.set_plan(progress.plan);
    report.set_epoch(progress.epoch.value);
  }
  return report;
}

}  // namespace quorate
