// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/stopped_groups.hpp"

#include "runtime/members/founding.hpp"
#include "runtime/members/member_features.hpp"
#include "runtime/node/group_replay.hpp"
#include "runtime/node/setup/node_of_spec.hpp"
#include "runtime/placement/saved_assignments.hpp"
#include "runtime/recovery/disk_shard_stores.hpp"
#include "runtime/recovery/founded_spec.hpp"
#include "runtime/shards/map_claims.hpp"
#include "runtime/storage/shard_directory.hpp"

namespace quorate {

namespace {

void attach_storage(node_setup& node, const node_storage& storage) {
  node.state = storage.state.get();
  node.saved = storage.journal.get();
  node.answers = std::make_shared<answer_budget>();
}

group_setup cluster_group(const node_storage& storage) {
  const auto list = storage.bootstrap().value_or(wire::Hello{}).founding();
  group_setup setup{group_id{0}, epoch_id{0}, {}, {}, {}, founding_level(list)};
  for (const auto& m : list.members())
    setup.members.emplace_back(member{node_id{m.id()}, m.name(), disk_id{m.disk()}}).protocols =
        feature_entries(features_of(m));
  for (const auto& option : list.options())
    setup.options[option.name()] = option.value();
  return setup;
}

shard_map with_keyspaces_of(const shard_map& map, std::uint64_t version, std::uint64_t history) {
  std::vector<keyspace_entry> keyspaces;
  keyspaces.reserve(map.keyspaces().size());
  for (const auto& [name, keyspace] : map.keyspaces())
    keyspaces.push_back(keyspace);
  return shard_map::of(version, std::move(keyspaces), history, map.parents());
}

/// The stored map with the groups that only the assignments know, as after a return that did not catch up.
shard_map map_with_assignments(const store_view& state, wire::Epoch record, std::span<const shard_row> rows) {
  const auto loaded = shard_map::load(state);
  const auto stored = std::holds_alternative<shard_map>(loaded) ? std::get<shard_map>(loaded) : shard_map{};
  record.set_level(std::max(record.level(), shard_claims_level));
  // As another history, so that no placeholder gets the ID of a real group.
  map_editor editor{with_keyspaces_of(stored, 0, ~stored.history()), record, stored.version()};
  for (const auto& row : rows) {
    shards::Claim claim;
    *claim.mutable_row() = *row;
    claim.set_first_child(row->ended() ? row->first_child() : 0);
    for (const auto& target : row->target())
      claim.add_members(target.id());
    if (!stored.was_removed(group_id{row->group()}))
      take_claim(editor, claim);
  }
  return with_keyspaces_of(editor.map(), stored.version(), stored.history());
}

}  // namespace

void replay_cluster_log(const node_storage& storage, node_setup setup) {
  attach_storage(setup, storage);
  replay_group(setup, cluster_group(storage));
}

status replay_without_roles(const booted_node& node, const running_node_setup& setup,
                            const known_names& known) {
  founded_spec founded;
  if (auto failed =
          take_value(spec_as_founded(node.spec, node.self.name, *node.storage.journal, known), founded))
    return failed;
  auto self = *founded.spec.find(node.self.name);
  if (founded.self != node_id{})
    self.id = founded.self;
  const auto& disk = *node.storage.disk;
  replay_cluster_log(node.storage, node_of_spec(founded.spec, self, disk.disk(), disk.boot(), setup.machine));
  return std::nullopt;
}

bool has_fence(const node_storage& storage) {
  return !founding::fence_in(*storage.journal->view(lasting_role(founding::kind))).empty();
}

void show_stopped_replicas(const node_storage& storage, node_setup setup, shard_board& board,
                           node_logger& log) {
  auto rows = assigned_rows(*storage.journal->view(lasting_role(role_kind::reconciler)));
  // A child that still waits for its parent's seal has no store, and an empty one would prevent the clone.
  const shard_directory folders{storage.disk->shards_path()};
  std::erase_if(rows, [&](const shard_row& row) {
    std::error_code ignored;
    return row->parent() != 0 && !std::filesystem::exists(folders.path_of(group_id{row->group()}), ignored);
  });
  if (rows.empty())
    return;
  attach_storage(setup, storage);
  const auto record = replay_group(setup, cluster_group(storage)).epoch;
  for (const auto& row : rows) {
    if (!setup.shards.machines.contains(row->machine()))
      continue;
    const auto opened = storage.shards->open(*row);
    if (const auto* failed = std::get_if<failure>(&opened)) {
      log.write(severity::error, "storage", failed->message + "; this replica cannot be saved");
      continue;
    }
    auto figures =
        replay_group(setup, shard_group_setup({row, {}, std::get<0>(opened).get()}), &*storage.journal);
    figures.member = is_member(*figures.epoch, setup.self);
    board.add(*row);
    board.report(group_id{row->group()}, figures);
  }
  shard_view view{std::make_shared<const shard_map>(map_with_assignments(*storage.state, *record, rows)),
                  record,
                  std::make_shared<const access_rules>(true),
                  {},
                  false};
  for (const auto& [id, node] : nodes_in(*record))
    view.health.emplace(id, node_health{});
  board.set_view(std::make_shared<const shard_view>(std::move(view)));
}

}  // namespace quorate
