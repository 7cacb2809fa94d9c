// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/recovery/node_return.hpp"

#include "runtime/members/epoch_lookup.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/members/fence_remedy.hpp"
#include "runtime/members/founding.hpp"
#include "runtime/observe/hexadecimal.hpp"
#include "runtime/placement/saved_assignments.hpp"
#include "runtime/recovery/backup.hpp"
#include "runtime/replica/forced_start.hpp"
#include "runtime/shards/map_claims.hpp"
#include "runtime/state/store_keys.hpp"
#include "runtime/storage/durable_files.hpp"

#include <fcntl.h>

#include <algorithm>
#include <condition_variable>

namespace quorate {

namespace {

/// A key among the bootstrap rows that exists until the state of the earlier history is gone.
constexpr std::string_view return_begun = "j";
constexpr duration join_asked_every = std::chrono::seconds{1};

std::string return_mark() {
  return key_prefix_of(lasting_role(founding::kind)) + std::string{return_begun};
}

status write_whole_file(const std::filesystem::path& path, const std::function<bool(std::string&)>& pieces) {
  const durable_files files{system_calls::real()};
  const auto unfinished = durable_files::unfinished(path);
  const auto file = files.open(unfinished, O_WRONLY | O_CREAT | O_TRUNC);
  auto failed = file.is_open() ? status{} : durable_files::cannot(unfinished, "created");
  std::uint64_t size = 0;
  for (auto more = true; more && !failed;) {
    std::string piece;
    more = pieces(piece);
    failed = files.write(file, unfinished, size, piece);
    size += piece.size();
  }
  if (!failed)
    failed = files.sync(file, unfinished);
  if (!failed && files.calls().rename(unfinished, path) != 0)
    failed = durable_files::cannot(unfinished, "renamed");
  if (!failed)
    return files.sync_directory(path.parent_path());
  static_cast<void>(files.remove(unfinished));
  return failed;
}

/// The recovery may have been a mistake, and this state the newest one.
status save_earlier_state(const node_storage& storage, std::string_view machine, node_logger& log) {
  wire::SnapshotHead head;
  const auto pieces =
      storage.state->get(store_keys::placeholder) ? nullptr : begin_backup(storage, machine, head);
  if (!pieces)
    return std::nullopt;
  const auto path =
      storage.disk->path() / ("before-recovery-" + hexadecimal(head.founding().lineage()) + ".snapshot");
  if (auto failed = write_whole_file(path, pieces)) {
    failed->message += "; this node saves its state there before it returns to the recovered cluster, and "
                       "has changed nothing";
    return failed;
  }
  log.write(severity::warning, "node",
            "saved this node's data outside keyspaces, at index " + std::to_string(head.next()) + ", in " +
                path.string() + "; it may have writes that the recovery has lost, and works with --restore");
  return std::nullopt;
}

}  // namespace

join_need join_need_of(const node_storage& storage, const std::optional<wire::Hello>& theirs) {
  const auto ours = storage.bootstrap();
  if (!theirs || !ours)
    return join_need::unknown;
  if (ours->phase() != wire::Hello::FOUNDED)
    return ours->phase() == wire::Hello::BLANK ? join_need::left_out : join_need::none;
  const auto fence = founding::fence_in(*storage.journal->view(lasting_role(founding::kind)));
  const auto& record = theirs->epoch();
  if (is_later_history(theirs->founding(), ours->founding())) {
    if (is_fence_of_old_copy(fence))
      return join_need::barred_old_copy;
    return record.level() >= shard_claims_level ? join_need::after_recovery : join_need::awaits_level;
  }
  // The node whose history has fenced this one has yet to respond.
  if (!fence.empty() && !is_fence_of_old_copy(fence))
    return join_need::unknown;
  const auto disk = storage.disk->disk();
  if (theirs->founding().SerializeAsString() != ours->founding().SerializeAsString() ||
      find_disk(record, disk) != nullptr)
    return join_need::none;
  // A member that is behind may only not know the node yet.
  const auto own_epoch = std::max(storage.epoch().value_or(wire::Epoch{}).number(), ours->epoch().number());
  const auto is_former = std::ranges::count(record.former(), disk.value, &wire::Member::disk) > 0;
  if (record.number() < own_epoch)
    return join_need::none;
  const auto& name = storage.disk->node();
  if (member_named(record, name) != nullptr || observer_named(record, name) != nullptr)
    return join_need::replaced;
  return record.number() > own_epoch || is_former ? join_need::after_removal : join_need::none;
}

status return_to_history(const node_storage& storage, const wire::Hello& welcome, std::string_view machine,
                         node_logger& log) {
  if (auto failed = save_earlier_state(storage, machine, log))
    return failed;
  auto rows = rows_for_return(welcome);
  const auto assignments = rows_without_plans(*storage.journal->view(lasting_role(role_kind::reconciler)));
  rows.insert(rows.end(), assignments.begin(), assignments.end());
  rows.push_back({return_mark(), "1", std::nullopt, false});
  if (auto failed = storage.journal->commit(std::move(rows), true))
    return failed;
  log.write(severity::info, "node",
            "returning to the recovered cluster with " + std::to_string(assignments.size()) +
                " shard replicas");
  return finish_return(storage);
}

status finish_return(const node_storage& storage) {
  if (!storage.journal->view(lasting_role(founding::kind))->get(return_begun))
    return std::nullopt;
  auto begun = storage.state->begin_other();
  if (auto* failed = std::get_if<failure>(&begun))
    return std::move(*failed);
  if (auto failed = std::get<0>(begun)->settle())
    return failed;
  if (auto failed = storage.state->take_other(log_index{0}))
    return failed;
  return storage.journal->commit({{return_mark(), return_mark() + '\0', std::nullopt, true}}, true);
}

join_watch::join_watch(const node_storage& storage, member_to_ask member, std::function<void()> restart)
    : thread_([&storage, member = std::move(member),
               restart = std::move(restart)](const std::stop_token& stop) mutable {
        std::mutex mutex;
        std::unique_lock lock{mutex};
        std::condition_variable_any stopped;
        while (!stopped.wait_for(lock, stop, join_asked_every, [&] { return stop.stop_requested(); })) {
          auto need = join_need::none;
          try {
            need = join_need_of(storage, choose_member(member));
          } catch (...) {
            return;  // a fatal storage error, which has been reported to the node's owner
          }
          if (need == join_need::unknown || need == join_need::awaits_level)
            continue;
          if (need == join_need::after_removal || need == join_need::after_recovery ||
              need == join_need::left_out)
            restart();
          return;
        }
      }) {}

}  // namespace quorate
