// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/node_shard_backups.hpp"

#include "actors/wording.hpp"
#include "protocols/registry.hpp"
#include "runtime/auth/authenticator.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/members/member_features.hpp"
#include "runtime/recovery/backup.hpp"
#include "runtime/recovery/disk_shard_stores.hpp"
#include "runtime/shards/map_restore.hpp"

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
    if (const auto found = enabled.find(name); found == enabled.end() || found->second < version)
      return lacks("version " + std::to_string(version) + " of the actor or command " + quoted(name));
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
  if (!self->holds_shards() || view->map->is_draining(node_id{self->id()}))
    return failure{errc::not_spoken, self->name() + " takes no shard replicas; use another node"};
  return {};
}

status node_shard_backups::upload(std::uint64_t id, std::uint64_t offset, std::string_view piece) {
  if (auto wrong = check_holder(host_.shard_view().get()))
    return wrong;
  return uploads_.write(id, offset, piece);
}

std::variant<shards::Command, failure>
node_shard_backups::prepare_restore(const std::string& keyspace, std::uint64_t id, std::uint32_t replicas) {
  auto finished = uploads_.finish(id);
  if (auto* failed = std::get_if<failure>(&finished))
    return std::move(*failed);
  const auto& head = std::get<wire::SnapshotHead>(finished);
  shards::Command command;
  auto& restore = *command.mutable_restore();
  auto& settings = *restore.mutable_keyspace();
  settings.set_name(keyspace);
  settings.set_shards(head.shards());
  settings.set_replicas(replicas != 0 ? replicas : static_cast<std::uint32_t>(head.epoch().members_size()));
  settings.set_machine(head.founding().machine());
  settings.set_protocol(head.epoch().protocol());
  *settings.mutable_options() = head.epoch().options();

  const auto view = host_.shard_view();
  auto wrong = check_holder(view.get());
  const auto* self = wrong ? nullptr : find_disk(*view->record, storage_.disk->disk());
  if (self != nullptr)
    wrong = check_snapshot_runs(head, *self, *view->record);
  // The executor decides. Refusing here frees the disk at once.
  if (!wrong)
    wrong = check_restorable(*view->map, *view->record, settings, head.shard());
  if (wrong || self == nullptr) {
    uploads_.remove(id);
    return wrong.value_or(failure{});
  }
  restore.set_shard(head.shard());
  restore.set_node(self->id());
  restore.set_upload(id);
  restore.set_epoch(head.epoch().number() + 1);
  restore.set_start(shard_uploads::start_of(head).value);
  // In microseconds, as after a forced recovery.
  restore.set_numbers_from(wall_clock_ms() * 1'000);
  return command;
}

}  // namespace quorate
