// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/shards/map_restore.hpp"

#include "actors/wording.hpp"
#include "runtime/shards/keyspace_status.hpp"
#include "runtime/shards/map_claims.hpp"
#include "runtime/shards/map_commands.hpp"
#include "runtime/shards/map_identity.hpp"
#include "runtime/shards/map_split.hpp"
#include "runtime/shards/shard_ancestry.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace quorate {

namespace {

/// Whether the keyspace is still the one that the command was prepared for. One that did not exist then may have been
/// created by the restore of another shard of the same backup.
bool is_prepared_for(const keyspace_entry* existing, const shards::Keyspace& wanted) {
  if (wanted.id() != 0)
    return existing != nullptr && identity_of(existing->settings) == wanted.id();
  return existing == nullptr || existing->settings.restored_from() == wanted.restored_from();
}

status check_restore(const map_editor& editor, const shards::Command::Restore& command) {
  const auto& backup = command.keyspace();
  const auto& map = editor.map();
  if (editor.record().level() < judged_restore_level)
    return check_restorable(map, editor.record(), backup, command.shard());
  const auto* existing = map.find(backup.name());
  if (!is_prepared_for(existing, backup))
    return failure{errc::keyspace_exists,
                   "the keyspace " + quoted(backup.name()) +
                       " was dropped or created during the restore; repeat the restore"};
  if (command.replaces() == 0)
    return check_restorable(map, editor.record(), backup, command.shard());
  const auto judged = map.find(group_id{command.replaces()});
  const auto still_holds = judged && !is_parent(*judged) && judged->keyspace() == backup.name() &&
                           judged->shard() == command.shard() && judged->lost() == command.was_lost();
  return check_restorable(map, backup, command.shard(), !still_holds);
}

}  // namespace

status check_restorable(const shard_map& map, const wire::Epoch& record, const shards::Keyspace& backup,
                        std::uint32_t shard) {
  const auto* existing = map.find(backup.name());
  return check_restorable(map, backup, shard,
                          existing != nullptr && shard < existing->shards.size() &&
                              status_of(*existing, map, record).shards[shard].available);
}

status check_restorable(const shard_map& map, const shards::Keyspace& backup, std::uint32_t shard,
                        bool serves) {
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
  if (settings.split_from() != 0 && settings.shards() > backup.shards() &&
      descends_from(settings.shards(), backup.shards()) && settings.machine() == backup.machine())
    return failure{errc::keyspace_exists, name + " has been split since the backup; restore with --shards=" +
                                              std::to_string(settings.shards())};
  if (settings.shards() != backup.shards() || settings.machine() != backup.machine())
    return failure{errc::keyspace_exists,
                   name + " has another number of shards or another machine than the backup; "
                          "drop it first, or restore under another name"};
  if (serves)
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
  if (auto wrong = check_restore(editor, command))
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
    editor.put_without_data(editor.new_keyspace(backup));

  const auto before = editor.map().find(backup.name())->shards[command.shard()];
  // Its replicas could otherwise return, and serve the keys of the restored shard.
  const auto parent = editor.map().unsealed_parent(*before);
  if (parent)
    fence_parent(editor, *parent);
  auto row =
      editor.new_row(editor.map().find(backup.name())->settings, command.shard(), std::get<0>(members));
  if (backup.split_from() != 0)
    row.set_split_from(backup.split_from());
  auto& first = *row.mutable_first();
  first.set_number(command.epoch());
  first.set_start(command.start());
  first.set_numbers_from(command.numbers_from());
  first.set_sessions_from(first_session_of(group_id{row.group()}));
  // The row starts with a plan to finish, so it becomes stable only if the node has loaded the snapshot.
  first.set_plan(row.plan() - 1);
  row.set_stable_plan(first.plan());
  row.set_stable_epoch(first.number());
  row.set_upload(command.upload());
  editor.put(std::move(row));
  std::vector replaced{before};
  if (parent && remaining_children(editor.map(), *parent).empty()) {
    editor.erase_parent(group_id{parent->group()});
    editor.mark_replaced(group_id{parent->group()});
    replaced.push_back(parent);
  }
  // No replica is known, so the operator was not warned of a loss. Replicas that return later can still claim their group.
  for (const auto& gone : replaced)
    if (editor.record().level() >= shard_claims_level && gone->lost() && gone->holders().empty() &&
        (!is_placeholder(*gone) || gone->parent() != 0))
      editor.disown_group(group_id{gone->group()});
  return {};
}

}  // namespace quorate
