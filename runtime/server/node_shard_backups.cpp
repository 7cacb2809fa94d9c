// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/node_shard_backups.hpp"

#include "actors/machine_wrapper.hpp"
#include "actors/wording.hpp"
#include "protocols/registry.hpp"
#include "runtime/framework/replicated/actor_features.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/members/member_features.hpp"
#include "runtime/members/revision_floor.hpp"
#include "runtime/ports/auth/authenticator.hpp"
#include "runtime/recovery/backup.hpp"
#include "runtime/recovery/disk_shard_stores.hpp"
#include "runtime/replica/shard_division.hpp"
#include "runtime/server/restored_effects.hpp"
#include "runtime/shards/map_identity.hpp"
#include "runtime/shards/map_restore.hpp"
#include "runtime/shards/shard_ancestry.hpp"
#include "runtime/shards/shard_health.hpp"
#include "runtime/state/machine_view.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// Fails if the snapshot's state could not run on `self` in the cluster of `record`.
status check_snapshot_runs(const wire::SnapshotHead& head, const wire::Member& self,
                           const wire::Epoch& record) {
  const auto& epoch = head.epoch();
  const auto lacks = [](const std::string& what) {
    return failure{errc::not_spoken, "the snapshot needs " + what + ", which this node or its cluster lacks"};
  };
  if (std::ranges::find(self.machines(), head.founding().machine()) == self.machines().end())
    return lacks("the state machine " + quoted(head.founding().machine()));
  if (const auto* ordering = find_protocol(epoch.protocol());
      ordering == nullptr || ordering->check_options(options_of(epoch)))
    return lacks("the protocol " + quoted(epoch.protocol()) + " with its options");
  if (epoch.level() > record.level())
    return lacks("feature level " + std::to_string(epoch.level()));
  const auto enabled = common_features(record);
  for (const auto& [name, version] : common_features(epoch))
    if (actor_features::version_in(enabled, name) < version)
      return lacks("version " + std::to_string(version) + " of the actor or command " + quoted(name));
  return {};
}

/// Fails unless the snapshot is of the keyspace or of the one that it was restored from, or `into` names the keyspace.
status check_snapshot_belongs(const wire::SnapshotHead& head, const keyspace_entry* existing,
                              std::uint64_t into) {
  if (into != 0 && (existing == nullptr || identity_of(existing->settings) != into))
    return failure{errc::keyspace_exists,
                   "the keyspace was dropped or created again during the restore; repeat the restore"};
  if (into != 0 || existing == nullptr)
    return {};
  const auto& settings = existing->settings;
  const auto source = identity_of(head);
  // Below level 6, a keyspace does not record the backup that created it.
  const auto may_be_repeated = settings.id() == 0 && is_placeholder(*existing->shards[head.shard()]);
  if (source == identity_of(settings) || source == settings.restored_from() || may_be_repeated ||
      (head.keyspace_id() == 0 && head.keyspace() == settings.name()))
    return {};
  return failure{errc::keyspace_exists,
                 "the snapshot is of another keyspace, named " + quoted(head.keyspace()) +
                     "; restore it under a new name, or confirm with into=ID, the id in GET /keyspaces/" +
                     settings.name()};
}

failure other_shard(const wire::SnapshotHead& head, const shard_restore_request& request) {
  return {errc::invalid_command, "the upload has shard " + std::to_string(head.shard()) + " of " +
                                     std::to_string(head.shards()) + ", which cannot fill shard " +
                                     std::to_string(request.shard) + " of " + std::to_string(request.shards) +
                                     "; shard i of n has the keys of shards 2i and 2i + 1 of 2n"};
}

/// Undoes the preparation for a split in a snapshot. The restored group's record does not know of it, so nothing else would.
std::variant<store_batch, failure> cancel_saved_split(const machine_factory& make_machine,
                                                      const store_view& saved,
                                                      const shard_descendant& restored) {
  machine_wrapper machine{make_machine()};
  machine.set_shard(restored.keyspace, restored.shard);
  machine.run_in_shard(restored.shards);
  const machine_view rows{saved};
  batch_state state{&rows, shard_split_level};
  try {
    machine.cancel_split(state);
  } catch (const std::exception& e) {
    return failure{
        errc::invalid_command,
        std::string{"the snapshot was taken during a split, and its state machine cannot cancel that: "} +
            e.what()};
  }
  store_batch changes;
  state.keep(changes, store_keys::machine);
  return changes;
}

/// Fails if the shard cannot be restored now. Otherwise adds what the executor needs to see that nothing has changed.
status judge_restore(const shard_view& view, const wire::SnapshotHead& head, std::uint64_t into,
                     std::uint64_t now_ms, shards::Command::Restore& restore) {
  auto& settings = *restore.mutable_keyspace();
  const auto* existing = view.map->find(settings.name());
  const auto row = existing != nullptr && head.shard() < existing->shards.size()
                       ? existing->shards[head.shard()]
                       : nullptr;
  const auto serves = row && !shard_judge{view}.health_of(*row).restorable;
  if (auto wrong = check_restorable(*view.map, settings, head.shard(), serves))
    return wrong;
  if (auto wrong = check_snapshot_belongs(head, existing, into))
    return wrong;
  const auto reached =
      std::max({head.revision(), head.epoch().numbers_from(), row ? row->first().numbers_from() : 0});
  restore.set_numbers_from(revision_floor(now_ms, reached));
  if (view.record->level() < judged_restore_level) {
    if (!check_restorable(*view.map, *view.record, settings, head.shard()))
      return {};
    return failure{errc::not_spoken,
                   level_required("Restoring a shard whose nodes run", judged_restore_level)};
  }
  settings.set_restored_from(identity_of(head));
  settings.set_auto_shards(head.auto_shards() && view.record->level() >= shard_split_level);
  if (row) {
    settings.set_id(identity_of(existing->settings));
    restore.set_replaces(row->group());
    restore.set_was_lost(row->lost());
  }
  return {};
}

}  // namespace

std::optional<replica_stats> node_shard_backups::healthy_replica(group_id group) const {
  auto replicas = host_.shard_figures().replicas;
  const auto found = replicas.find(group);
  if (found == replicas.end() || !found->second.replica.epoch || !found->second.replica.quarantine.empty())
    return std::nullopt;
  return std::move(found->second.replica);
}

bool node_shard_backups::serves(group_id group) const {
  const auto replica = healthy_replica(group);
  return replica && replica->member;
}

bool node_shard_backups::holds(const shards::Shard& row) const {
  return std::ranges::find(row.holders(), storage_.disk->disk().value, &wire::Member::disk) !=
         row.holders().end();
}

std::variant<std::function<bool(std::string&)>, failure>
node_shard_backups::snapshot(const shards::Shard& row, wire::SnapshotHead& head) const {
  const group_id group{row.group()};
  const auto replica = healthy_replica(group);
  const auto state = storage_.shards->find(group);
  const auto view = host_.shard_view();
  if (!view || !view->map->find(group))
    return failure{errc::moved, "the shard has been dropped or restored"};
  const auto& settings = view->map->find(row.keyspace())->settings;
  head.set_keyspace_id(identity_of(settings));
  head.set_auto_shards(settings.auto_shards());
  // A new replica that has not received anything is not an empty shard.
  auto pieces = replica && state && (replica->member || replica->next > 0)
                    ? begin_shard_backup(storage_, row, state->view(), head)
                    : nullptr;
  if (!pieces)
    return failure{errc::moved, "this node has no usable replica of the shard"};
  return pieces;
}

status node_shard_backups::check_holder(const shard_view* view) const {
  const auto* self = view != nullptr ? find_disk(*view->record, storage_.disk->disk()) : nullptr;
  if (self == nullptr)
    return failure{errc::not_founded, "this node is not in a cluster"};
  if (view->record->level() < shards_level)
    return failure{errc::not_spoken, level_required("A keyspace", shards_level)};
  // The record learns that shortly after a node's start.
  if (self->zone().empty())
    return failure{errc::no_quorum,
                   self->name() + " has not yet told the cluster whether it takes shards; retry"};
  if (!self->holds_shards() || view->map->is_draining(node_id{self->id()}))
    return failure{errc::not_spoken, self->name() + " takes no shard replicas; use another node"};
  return {};
}

status node_shard_backups::upload(std::uint64_t id, std::uint64_t offset, std::string_view piece) {
  if (auto wrong = check_holder(host_.shard_view().get()))
    return wrong;
  return uploads_.write(id, offset, piece);
}

status node_shard_backups::upload_empty_shard(const shard_restore_request& request) {
  const auto view = host_.shard_view();
  if (auto wrong = check_holder(view.get()))
    return wrong;
  const auto* keyspace = view->map->find(request.keyspace);
  if (keyspace == nullptr)
    return failure{errc::no_such_keyspace, "there is no keyspace " + quoted(request.keyspace)};
  const auto& settings = keyspace->settings;
  if (*request.empty_shard >= settings.shards())
    return failure{errc::invalid_command, "the keyspace " + quoted(request.keyspace) +
                                              " has the shards 0 to " +
                                              std::to_string(settings.shards() - 1)};
  if (uploads_.is_finished(request.upload))
    return {};
  wire::SnapshotHead head;
  head.mutable_founding()->set_machine(settings.machine());
  head.mutable_epoch()->set_protocol(settings.protocol());
  *head.mutable_epoch()->mutable_options() = settings.options();
  head.set_keyspace(settings.name());
  head.set_keyspace_id(identity_of(settings));
  head.set_shard(*request.empty_shard);
  head.set_shards(settings.shards());
  const auto pieces = write_empty_snapshot(head);
  std::string file;
  for (auto more = true; more;) {
    std::string piece;
    more = pieces(piece);
    file += piece;
  }
  return uploads_.write(request.upload, 0, file);
}

std::variant<store_batch, failure> node_shard_backups::divide(const shard_restore_request& request,
                                                              wire::SnapshotHead& head,
                                                              const store_view& rows) const {
  if (const auto known = machines_.find(head.founding().machine()); known != machines_.end())
    if (const auto made = known->second(); const auto* program = program_features::of(*made))
      if (auto conflict = program->check_schema(machine_view{rows}, false))
        return failure{errc::not_spoken, "the snapshot has other types: " + conflict->message};
  const auto divides = request.shards != 0 && request.shards != head.shards();
  if (!divides && !head.epoch().split().prepared() && head.epoch().split().first_child() == 0)
    return store_batch{};
  ENSURE(!divides || request.shard < request.shards, "a restore names a shard beyond its count");
  if (divides && (!descends_from(request.shards, head.shards()) ||
                  ancestor_shard(request.shard, request.shards, head.shards()) != head.shard()))
    return other_shard(head, request);
  const auto view = host_.shard_view();
  if (auto wrong = check_holder(view.get()))
    return std::move(*wrong);
  if (divides && view->record->level() < shard_split_level)
    return failure{errc::not_spoken, level_required("A restore with more shards", shard_split_level)};
  // The machine must not read rows of a later release or of unknown actors.
  if (auto wrong = check_snapshot_runs(head, *find_disk(*view->record, storage_.disk->disk()), *view->record))
    return std::move(*wrong);
  const auto machine = machines_.find(head.founding().machine());
  if (machine == machines_.end())
    return failure{errc::not_spoken,
                   "this node lacks the state machine " + quoted(head.founding().machine())};
  if (!divides)
    return cancel_saved_split(machine->second, rows, {request.keyspace, head.shard(), head.shards()});
  auto changes =
      divide_shard(machine->second, rows, head.shards(), {request.keyspace, request.shard, request.shards});
  head.set_split_from(head.shards());
  head.set_shard(request.shard);
  head.set_shards(request.shards);
  return changes;
}

std::variant<shards::Command, failure> node_shard_backups::prepare(const shard_restore_request& request) {
  if (auto failed = request.empty_shard ? upload_empty_shard(request) : std::nullopt)
    return std::move(*failed);
  const auto id = request.upload;
  const auto replicas = request.replicas;
  const auto before = host_.shard_view();
  const auto isolates = before && before->record && before->record->level() >= schema_level;
  auto finished = uploads_.finish(id, restored_effects(request.keyspace, request.paused, isolates),
                                  std::bind_front(&node_shard_backups::divide, this, std::cref(request)));
  if (auto* failed = std::get_if<failure>(&finished))
    return std::move(*failed);
  const auto& head = std::get<wire::SnapshotHead>(finished);
  // An earlier request may have finished the upload.
  if (request.shards != 0 && (head.shards() != request.shards || head.shard() != request.shard))
    return other_shard(head, request);
  shards::Command command;
  auto& restore = *command.mutable_restore();
  auto& settings = *restore.mutable_keyspace();
  settings.set_name(request.keyspace);
  settings.set_shards(head.shards());
  settings.set_split_from(head.split_from());
  settings.set_replicas(replicas != 0 ? replicas : static_cast<std::uint32_t>(head.epoch().members_size()));
  if (settings.replicas() == 0)
    settings.set_replicas(1);
  settings.set_machine(head.founding().machine());
  settings.set_protocol(head.epoch().protocol());
  *settings.mutable_options() = head.epoch().options();

  const auto view = host_.shard_view();
  auto wrong = check_holder(view.get());
  const auto* self = wrong ? nullptr : find_disk(*view->record, storage_.disk->disk());
  if (self != nullptr)
    wrong = check_snapshot_runs(head, *self, *view->record);
  if (!wrong)
    wrong = judge_restore(*view, head, request.into, calendar_ms_(), restore);
  if (wrong || self == nullptr) {
    uploads_.remove(id);
    return wrong.value_or(failure{});
  }
  if (request.dry_run)
    uploads_.remove(id);
  restore.set_shard(head.shard());
  restore.set_node(self->id());
  restore.set_upload(id);
  restore.set_epoch(head.epoch().number() + 1);
  restore.set_start(shard_uploads::start_of(head).value);
  return command;
}

}  // namespace quorate
