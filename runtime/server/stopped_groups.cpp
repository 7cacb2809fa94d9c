// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/stopped_groups.hpp"

#include "actors/role_host.hpp"
#include "runtime/members/founding.hpp"
#include "runtime/members/member_features.hpp"
#include "runtime/node/group.hpp"
#include "runtime/placement/saved_assignments.hpp"
#include "runtime/recovery/disk_shard_stores.hpp"
#include "runtime/replica/replica.hpp"
#include "runtime/shards/map_claims.hpp"

namespace quorate {

namespace {

/// Takes the roles of a group after they have recovered, and starts none of them.
class idle_runner final : public role_runner {
public:
  void run(std::unique_ptr<any_role> role, const role_identity&) override {
    if (auto* host = dynamic_cast<role_host<replica>*>(role.get())) {
      const auto& stopped = host->role();
      figures.next = stopped.stands_at().value;
      figures.epoch = std::make_shared<const wire::Epoch>(stopped.newest());
      figures.quarantine = stopped.quarantine();
    }
  }
  void adopt(const role_identity&) override {}
  void retire(group_id, epoch_id) override {}
  void restart() override {}

  replica_stats figures;
};

/// It goes through `group`, because a replica with other limits would compute another state.
replica_stats replay_group(const node_storage& storage, node_setup& node, group_setup setup) {
  node.state = storage.state.get();
  node.saved = storage.journal.get();
  node.answers = std::make_shared<answer_budget>();
  node_identity who{0, node.self, node.disk, node.boot, {}};
  idle_runner runner;
  group{node, std::move(setup), runner}.start(who);
  return std::move(runner.figures);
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
  return shard_map::of(version, std::move(keyspaces), history);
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
    for (const auto& target : row->target())
      claim.add_members(target.id());
    if (!stored.was_removed(group_id{row->group()}))
      take_claim(editor, claim);
  }
  return with_keyspaces_of(editor.map(), stored.version(), stored.history());
}

}  // namespace

void replay_cluster_log(const node_storage& storage, node_setup setup) {
  static_cast<void>(replay_group(storage, setup, cluster_group(storage)));
}

void show_stopped_replicas(const node_storage& storage, node_setup setup, shard_board& board,
                           node_logger& log) {
  const auto rows = assigned_rows(*storage.journal->view(lasting_role(role_kind::reconciler)));
  if (rows.empty())
    return;
  const auto record = replay_group(storage, setup, cluster_group(storage)).epoch;
  for (const auto& row : rows) {
    if (!setup.shards.machines.contains(row->machine()))
      continue;
    const auto opened = storage.shards->open(*row);
    if (const auto* failed = std::get_if<failure>(&opened)) {
      log.write(severity::error, "storage", failed->message + "; this replica cannot be saved");
      continue;
    }
    const group_id id{row->group()};
    const auto& first = row->first();
    auto figures = replay_group(storage, setup,
                                {id,
                                 epoch_id{first.number()},
                                 members_of(first),
                                 options_of(first),
                                 {},
                                 first.level(),
                                 group_setup::shard_parts{row, {}, std::get<0>(opened).get()}});
    figures.member = is_member(*figures.epoch, setup.self);
    board.add(*row);
    board.report(id, figures);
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
