// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/shards/map_restore.hpp"

#include "actors/wording.hpp"
#include "runtime/shards/keyspace_status.hpp"
#include "runtime/shards/map_commands.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace quorate {

namespace {

/// The group's ID, shifted by this, separates its session IDs from those of the groups that it replaces.
constexpr unsigned session_offset_shift = 18;

void create_without_data(map_editor& editor, shards::Keyspace settings) {
  settings.set_dropping(false);
  settings.set_created(editor.version());
  editor.put(settings);
  for (std::uint32_t shard = 0; shard < settings.shards(); ++shard) {
    auto row = editor.new_row(settings, shard, {});
    row.set_lost(true);
    editor.put(std::move(row));
  }
}

}  // namespace

status check_restorable(const shard_map& map, const wire::Epoch& record, const shards::Keyspace& backup,
                        std::uint32_t shard) {
  const auto* existing = map.find(backup.name());
  const auto name = "the keyspace " + quoted(backup.name());
  if (existing == nullptr) {
    if (map.keyspaces().size() < limits::keyspaces_max)
      return {};
    return failure{errc::invalid_command, name + " cannot be created, because the cluster has " +
                                              std::to_string(limits::keyspaces_max) +
                                              " keyspaces; drop one first"};
  }
  const auto& settings = existing->settings;
  if (settings.dropping())
    return failure{errc::keyspace_exists, name + " is being dropped; restore it when it is gone"};
  if (settings.shards() != backup.shards() || settings.machine() != backup.machine())
    return failure{errc::keyspace_exists,
                   name + " has another number of shards or another machine than the backup; "
                          "drop it first, or restore under another name"};
  if (status_of(*existing, map, record).shards[shard].available)
    return failure{
        errc::precondition_failed,
        "shard " + std::to_string(shard) + " of " + name +
            " has a majority and is not replaced; drop the keyspace first, or restore under another name"};
  return {};
}

status restore_shard(map_editor& editor, const shards::Command::Restore& command) {
  const auto& backup = command.keyspace();
  if (auto wrong = check_keyspace(backup))
    return wrong;
  if (command.shard() >= backup.shards() || command.upload() == 0 || command.start() == 0)
    return failure{errc::invalid_command,
                   "a restore needs a shard of the keyspace, an upload and its position"};
  const auto* existing = editor.map().find(backup.name());
  if (existing != nullptr && command.shard() < existing->shards.size() &&
      existing->shards[command.shard()]->upload() == command.upload())
    return {};
  if (auto wrong = check_restorable(editor.map(), editor.record(), backup, command.shard()))
    return wrong;
  const auto members = editor.resolve(std::array{command.node()});
  if (const auto* wrong = std::get_if<failure>(&members))
    return *wrong;
  const auto is_other_replica = [&](const shard_row& row) {
    return is_target(*row, node_id{command.node()}) &&
           (row->keyspace() != backup.name() || row->shard() != command.shard());
  };
  if (std::cmp_greater_equal(std::ranges::count_if(editor.map().rows(), is_other_replica),
                             limits::replicas_of_node_max))
    return failure{errc::too_few_nodes,
                   std::get<0>(members).front().name() + " holds " +
                       std::to_string(limits::replicas_of_node_max) +
                       " shard replicas, which is the limit; add nodes, and repeat the restore"};
  if (existing == nullptr)
    create_without_data(editor, backup);

  auto row =
      editor.new_row(editor.map().find(backup.name())->settings, command.shard(), std::get<0>(members));
  auto& first = *row.mutable_first();
  first.set_number(command.epoch());
  first.set_start(command.start());
  first.set_numbers_from(command.numbers_from());
  first.set_sessions_from(std::uint64_t{row.group()} << session_offset_shift);
  // The row starts with a plan to finish, so it becomes stable only if the node has loaded the snapshot.
  first.set_plan(row.plan() - 1);
  row.set_stable_plan(first.plan());
  row.set_stable_epoch(first.number());
  row.set_upload(command.upload());
  editor.put(std::move(row));
  return {};
}

}  // namespace quorate
