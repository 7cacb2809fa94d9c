// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/recovery/backup.hpp"

#include "actors/limits.hpp"
#include "actors/no_rows.hpp"
#include "actors/service.hpp"
#include "actors/wording.hpp"
#include "protocols/registry.hpp"
#include "runtime/machines/kv/reading.hpp"
#include "runtime/machines/services.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/members/founding.hpp"
#include "runtime/members/lineage.hpp"
#include "runtime/ports/auth/authenticator.hpp"
#include "runtime/recovery/random_number.hpp"
#include "runtime/recovery/snapshot_file.hpp"
#include "runtime/replica/executor.hpp"
#include "runtime/replica/forced_start.hpp"
#include "runtime/state/machine_view.hpp"
#include "runtime/state/store_keys.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// A restore leaves this much free, so that it can still erase its rows.
constexpr std::uint64_t restore_free_bytes_min = 4u << 20;

std::string restore_mark() {
  return key_prefix_of(lasting_role(founding::kind)) + std::string{restore_begun};
}

/// Returns why this snapshot cannot be restored, or an empty string.
std::string fault_of(const wire::SnapshotHead& head, const known_names& known) {
  const auto* protocol = find_protocol(head.epoch().protocol());
  if (head.epoch().next_node() == 0 || head.epoch().next_node() >= limits::node_numbers_max - 1'000)
    return "no node ID is left for this node";
  if (protocol == nullptr || protocol->check_options(quorate::options_of(head.epoch())))
    return "this program does not support the protocol " + quorate::quoted(head.epoch().protocol()) +
           " with its options";
  if (std::ranges::find(known.machines, head.founding().machine()) == known.machines.end())
    return "this program does not support the state machine " + quorate::quoted(head.founding().machine());
  if (head.epoch().level() > level_newest)
    return "the snapshot was created by a newer version; upgrade this program";
  return {};
}

status check_cluster_head(const wire::SnapshotHead& head, const std::string& cluster_name,
                          const std::string& name, const known_names& known) {
  if (!head.keyspace().empty())
    return failure{errc::bad_config, name + " is a snapshot of one shard of the keyspace " +
                                         quorate::quoted(head.keyspace()) + "; use quorate keyspace restore"};
  if (head.founding().cluster() != cluster_name)
    return failure{errc::bad_config, name + " is a snapshot of the cluster " +
                                         quorate::quoted(head.founding().cluster()) +
                                         ", but the config file describes " + quorate::quoted(cluster_name)};
  if (const auto why = fault_of(head, known); !why.empty())
    return failure{errc::bad_config, name + ": " + why};
  return {};
}

status stage_snapshot(const node_storage& storage, const std::string& name, const snapshot_source& read,
                      const snapshot_loader::head_check& check, const snapshot_edit& edit) {
  if (auto failed = erase_restored_rows(storage))
    return failed;
  if (auto failed = storage.state->discard_other())
    return failed;
  auto begun = storage.state->resume_other(restore_free_bytes_min);
  if (auto* failed = std::get_if<failure>(&begun))
    return std::move(*failed);
  snapshot_loader loader{name, std::get<0>(std::move(begun)), check};
  auto failed = read([&](std::string_view bytes) { return loader.add(bytes); });
  return failed ? failed : loader.finish(edit);
}

/// Makes the staged state that of a new history, with this node as its only member.
status commit_restore(const node_storage& storage, const wire::SnapshotHead& head, std::string_view origin) {
  wire::Member alone;
  const auto lineage = lineage_id_for(origin, random_number());
  alone.set_id(first_node_after(head.epoch(), lineage));
  alone.set_name(storage.disk->node());
  alone.set_disk(storage.disk->disk().value);
  auto record = forced_epoch(head.epoch(), alone, log_index{head.next()});
  if (record.level() >= 4)
    record.set_numbers_from(std::max(record.numbers_from(), head.revision()));
  if (auto failed = storage.state->take_other(log_index{head.next()}))
    return failed;
  // Written last, so that an interrupted restore can simply be repeated.
  wire::Hello cluster;
  *cluster.mutable_founding() = head.founding();
  cluster.set_admitted(alone.id());
  *cluster.mutable_epoch() = record;
  // Writes after the snapshot are lost, as in a forced recovery.
  auto rows = rows_by_force(record, cluster, lineage, wall_clock_ms());
  rows.push_back({restore_mark(), restore_mark() + '\0', std::nullopt, true});
  return storage.journal->commit(std::move(rows), true);
}

/// Rows without the mark are not known to come from a restore, so they may be the only copy of some data.
bool is_marked_as_restoring(const node_storage& storage) {
  const auto saved = storage.bootstrap();
  return saved && saved->phase() == wire::Hello::BLANK &&
         storage.journal->view(lasting_role(founding::kind))->get(restore_begun);
}

void describe_state(const std::shared_ptr<const store_view>& now, std::string_view machine,
                    const node_storage& storage, wire::SnapshotHead& head) {
  head.set_node(storage.disk->node());
  head.set_taken_ms(wall_clock_ms());
  if (is_services_machine(machine))
    head.set_revision(
        kvs::head_of(*view_of_service(std::make_shared<machine_view>(now), key_value_service)).revision);
  else if (machine == "key_value")
    head.set_revision(kvs::head_of(machine_view{now}).revision);
}

}  // namespace

std::vector<std::string> keys_of_snapshot_head() {
  const std::string machine{store_keys::machine};
  const std::string revision{kvs::head_key};
  return {std::string{store_keys::applied}, std::string{store_keys::epoch}, machine + revision,
          machine + static_cast<char>(key_value_service) + revision};
}

bool describe_backup(const node_storage& storage, std::string_view machine,
                     const std::shared_ptr<const store_view>& now, wire::SnapshotHead& head) {
  const auto saved = storage.bootstrap();
  const auto applied = now->get(store_keys::applied);
  const auto point = applied ? decode_applied_point(*applied) : std::nullopt;
  const auto record = now->get(store_keys::epoch);
  if (!saved || saved->phase() != wire::Hello::FOUNDED || !point || !record ||
      !head.mutable_epoch()->ParseFromString(*record))
    return false;
  *head.mutable_founding() = saved->founding();
  head.set_next(point->next.value);
  describe_state(now, machine, storage, head);
  return true;
}

std::function<bool(std::string&)> begin_backup(const node_storage& storage, std::string_view machine,
                                               wire::SnapshotHead& head) {
  const auto now = storage.state->view();
  return describe_backup(storage, machine, now, head) ? write_snapshot(now, head) : nullptr;
}

bool describe_shard_backup(const node_storage& storage, const shards::Shard& row,
                           const std::shared_ptr<const store_view>& state, wire::SnapshotHead& head) {
  // A shard that has executed nothing has neither row.
  const auto applied = state->get(store_keys::applied);
  const auto point = applied ? decode_applied_point(*applied) : applied_point{};
  const auto record = state->get(store_keys::epoch).value_or(row.first().SerializeAsString());
  if (!point || state->get(store_keys::placeholder) || point->next.value < row.first().start() ||
      !head.mutable_epoch()->ParseFromString(record))
    return false;
  head.mutable_founding()->set_cluster(storage.disk->cluster());
  head.mutable_founding()->set_machine(row.machine());
  head.set_keyspace(row.keyspace());
  head.set_shard(row.shard());
  head.set_shards(row.shards());
  head.set_split_from(row.split_from());
  head.set_group(row.group());
  head.set_next(point->next.value);
  describe_state(state, row.machine(), storage, head);
  return true;
}

std::function<bool(std::string&)> begin_shard_backup(const node_storage& storage, const shards::Shard& row,
                                                     std::shared_ptr<const store_view> state,
                                                     wire::SnapshotHead& head) {
  if (!describe_shard_backup(storage, row, state, head))
    return {};
  return head.next() == 0 ? write_empty_snapshot(head) : write_snapshot(std::move(state), head);
}

std::function<bool(std::string&)> write_empty_snapshot(const wire::SnapshotHead& head) {
  return write_snapshot(std::make_shared<no_rows>(), head);
}

status restore_snapshot(const node_storage& storage, const std::string& cluster_name, const std::string& name,
                        const snapshot_source& read, const known_names& known, node_logger& log,
                        const std::function<status()>& before_commit, std::string_view origin,
                        const snapshot_edit& edit, bool may_lack_keyspaces) {
  const auto saved = storage.bootstrap();
  if (!saved || saved->phase() != wire::Hello::BLANK)
    return failure{errc::bad_config,
                   "--restore: " + storage.disk->path().string() +
                       " already belongs to a cluster; keep it, and use an empty data directory. If it has "
                       "shard replicas, "
                       "restore under another node name, and then start this node with --join"};
  wire::SnapshotHead head;
  const auto begin = [&](const wire::SnapshotHead& arrived) {
    head = arrived;
    if (auto wrong = check_cluster_head(head, cluster_name, name, known))
      return wrong;
    if (!head.omitted_keyspaces().empty() && !may_lack_keyspaces)
      return status{
          failure{errc::bad_config,
                  name + " lacks the data of the keyspaces " +
                      listed(std::vector<std::string>{std::from_range, head.omitted_keyspaces()}) +
                      "; restore a backup of quorate backup create, or add --yes to go on without them"}};
    // After a failure, a start without --restore must not bootstrap an empty cluster.
    return storage.journal->commit({{restore_mark(), name, std::nullopt, false}}, true);
  };
  if (auto failed = stage_snapshot(storage, name, read, begin, edit)) {
    static_cast<void>(storage.state->discard_other());  // The next attempt tries again.
    if (failed->code == errc::disk_full)
      failed->message = name + " does not fit: " + failed->message + "; use a larger volume";
    return failure{failed->code == errc::corrupt ? errc::bad_config : failed->code,
                   "--restore: " + failed->message};
  }
  if (auto failed = before_commit ? before_commit() : std::nullopt)
    return failed;
  log.write(severity::warning, "node",
            "restoring a single-node cluster from " + name + ", the state at index " +
                std::to_string(head.next()));
  return commit_restore(storage, head, origin);
}

status erase_restored_rows(const node_storage& storage) {
  if (!is_marked_as_restoring(storage))
    return {};
  auto& state = *storage.state;
  if (state.get(store_keys::applied)) {
    if (auto begun = state.begin_other(); auto* failed = std::get_if<failure>(&begun))
      return std::move(*failed);
    if (auto failed = state.take_other(log_index{0}))
      return failed;
  }
  // Earlier versions downloaded the snapshot into this file.
  std::error_code ignored;
  std::filesystem::remove(storage.disk->path() / "fetched.snapshot", ignored);
  return state.discard_other();
}

status erase_unfinished_restore(const node_storage& storage) {
  if (!is_marked_as_restoring(storage))
    return {};
  if (auto failed = erase_restored_rows(storage))
    return failed;
  return storage.journal->commit({{restore_mark(), restore_mark() + '\0', std::nullopt, true}}, true);
}

status check_restore_finished(const node_storage& storage) {
  const auto saved = storage.bootstrap();
  if (saved && saved->phase() == wire::Hello::BLANK &&
      (storage.state->get(store_keys::applied) ||
       storage.journal->view(lasting_role(founding::kind))->get(restore_begun)))
    return failure{errc::corrupt,
                   storage.disk->path().string() +
                       ": a restore was interrupted here; run --restore again or empty the directory"};
  return std::nullopt;
}

}  // namespace quorate
