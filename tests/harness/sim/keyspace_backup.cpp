// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/sim/keyspace_backup.hpp"

#include "actors/ensure.hpp"
#include "runtime/shards/map_restore.hpp"
#include "runtime/state/store_keys.hpp"

namespace quorate::testing {

namespace {

/// Stands for the wall clock in microseconds at the start of a run.
constexpr std::uint64_t simulated_wall_clock_us = std::uint64_t{1} << 50;

const watched_store* most_advanced_store(group_id group, std::span<const std::unique_ptr<sim_node>> nodes) {
  const watched_store* best = nullptr;
  for (const auto& n : nodes)
    if (const auto held = n->disk().shards().find(group);
        n->alive() && held != n->disk().shards().end() &&
        (best == nullptr || best->index() < held->second.index()))
      best = &held->second;
  return best;
}

}  // namespace

keyspace_backup::keyspace_backup(sim_context& around, std::string_view keyspace,
                                 std::span<const std::unique_ptr<sim_node>> nodes)
    : around_(&around) {
  const auto* found = around.shards->map()->find(keyspace);
  if (found == nullptr || found->settings.machine() == "append_log")
    return;
  for (const auto& row : found->shards) {
    const group_id group{row->group()};
    const auto* state = most_advanced_store(group, nodes);
    const auto next = state != nullptr ? state->index().value_or(log_index{0}) : log_index{0};
    if (state == nullptr || next == log_index{0} || !around.shards->shards().contains(group))
      continue;
    auto record = row->first();
    if (const auto bytes = state->get(store_keys::epoch))
      ENSURE(record.ParseFromString(*bytes), "a shard's epoch record cannot be read");
    shards_.push_back({group, around.shards->backed_up(group, next), record.number(), {next, state->view()}});
  }
}

std::vector<shards::Command> keyspace_backup::upload_lost_shards(sim_node& to) const {
  const auto& map = *around_->shards->map();
  std::vector<shards::Command> commands;
  for (const auto& saved : shards_) {
    const auto row = map.find(saved.group);
    if (!row || is_parent(*row) || !to.alive())
      continue;
    const auto& settings = map.find(row->keyspace())->settings;
    if (check_restorable(map, around_->shards->cluster_record(), settings, row->shard()))
      continue;
    to.upload(saved.upload, saved.snapshot);
    auto& restore = *commands.emplace_back().mutable_restore();
    *restore.mutable_keyspace() = settings;
    restore.set_shard(row->shard());
    restore.set_node(to.id().value);
    restore.set_upload(saved.upload);
    restore.set_epoch(saved.epoch + 1);
    restore.set_start(saved.snapshot.next.value);
    restore.set_numbers_from(simulated_wall_clock_us +
                             static_cast<std::uint64_t>(around_->events.now() / 1us));
  }
  return commands;
}

}  // namespace quorate::testing
