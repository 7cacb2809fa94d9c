// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/node_purge.hpp"

#include "actors/service.hpp"
#include "runtime/framework/effects/erasure_sweep.hpp"
#include "runtime/framework/effects/service_rows.hpp"
#include "runtime/recovery/disk_shard_stores.hpp"
#include "runtime/replica/log_rows.hpp"
#include "runtime/state/store_keys.hpp"
#include "runtime/storage/damaged_files.hpp"
#include "runtime/storage/replaced_data.hpp"

#include <array>

namespace quorate {

namespace {

constexpr duration purge_round_pause = std::chrono::milliseconds{100};
constexpr duration purge_abandoned_after = std::chrono::minutes{1};

std::string replica_text(const shard_row& row) {
  return row ? "shard " + std::to_string(row->shard()) + " of " + row->keyspace() : "group 0";
}

}  // namespace

purge_progress node_purge::progress(std::uint64_t id) {
  const std::lock_guard guard{mutex_};
  asked_at_ = std::chrono::steady_clock::now();
  if (id <= finished_)
    return {{}, progress_.kept};
  // An ID that no group knows must not hold up later purges.
  if (std::exchange(wanted_, id) != id || progress_.obstacle.empty())
    progress_.obstacle = "it has just begun";
  if (!job_)
    job_.emplace(std::make_shared<job_thread>(), duration{},
                 [this](const std::stop_token&) { return run_round(); });
  job_->run_soon();
  return progress_;
}

duration node_purge::run_round() {
  std::unique_lock lock{mutex_};
  if (wanted_ <= finished_ || std::chrono::steady_clock::now() - asked_at_ > purge_abandoned_after)
    return std::chrono::hours{1};
  // Of two purges at once, the one that has come to its files ends first.
  if (attempt_.id <= finished_ || (attempt_.id != wanted_ && attempt_.unlogged.empty()))
    attempt_ = {wanted_};
  lock.unlock();
  purge_progress reached{advance()};
  if (reached.obstacle.empty())
    reached.kept = kept_copies();
  lock.lock();
  if (reached.obstacle.empty())
    finished_ = attempt_.id;
  progress_ = std::move(reached);
  return purge_round_pause;
}

std::string node_purge::advance() {
  const auto view = view_();
  if (!view)
    return "it has not joined the cluster yet";
  std::vector<std::pair<shard_row, std::shared_ptr<rocks_store>>> replicas{{nullptr, storage_.state}};
  for (const auto& folder : shard_directory{storage_.disk->shards_path()}.stores()) {
    const group_id group{static_cast<std::uint32_t>(std::stoul(folder.filename()))};
    const auto row = view->map->find(group);
    const auto state = std::dynamic_pointer_cast<rocks_store>(storage_.shards->find(group));
    if (!row)
      return "it is removing a replica of a dropped keyspace";
    if (!state)
      return replica_text(row) + " is not open";
    if (!is_services_machine(row->machine()) && !state->recent_view()->get(key_in_store(effect_rows::head)))
      continue;
    if (is_parent(*row))
      return replica_text(row) +
             " has been split, and keeps its files until all of its nodes have the new shards";
    replicas.emplace_back(row, state);
  }
  for (const auto& [row, state] : replicas)
    if (auto obstacle = check_replica(group_id{row ? row->group() : 0}, *state); !obstacle.empty())
      return replica_text(row) + ": " + obstacle;
  std::string obstacle;
  for (const auto& [row, state] : replicas)
    if (const auto pending = state->purge(attempt_.id); !pending.empty() && obstacle.empty())
      obstacle = replica_text(row) + ": " + std::string{pending};
  const auto pending = rewrite_journal();
  return obstacle.empty() ? pending : obstacle;
}

std::string node_purge::check_replica(group_id group, const rocks_store& state) {
  const auto rows = state.recent_view();
  const auto done =
      effect_rows::parse<effect_wire::ResponseErasure>(rows->get(store_keys::response_erasure).value_or(""));
  if (done.purge() < attempt_.id)
    return unfinished_erasure(actor_service_rows{*rows}).value_or("it has yet to execute the purge");
  const auto own = key_prefix_of(lasting_role(role_kind::replica, group));
  const auto first = own + log_rows::key(log_index{done.purged_below()});
  auto has_older = false;
  if (const auto failed =
          storage_.journal->scan(own + std::string{log_rows::prefix}, first, [&](journal_row&&) {
            has_older = true;
            return false;
          }))
    return failed->message;
  if (has_older)
    return "it keeps its log until all of its nodes have caught up";
  // The protocol erases its votes for the earlier batches too. Those for newer ones reach the log.
  const std::array<std::pair<std::string, std::string>, 2> later_rows{
      {{first, own + std::string{log_rows::end}},
       {own + store_keys::of(replica_rows::digest, done.purged_below()),
        own + store_keys::end_of(replica_rows::digest)}}};
  const auto unlogged = storage_.journal->batches_outside(group, later_rows);
  auto& awaited = attempt_.unlogged.try_emplace(group, unlogged).first->second;
  std::erase_if(awaited, [&](const batch_id& id) { return !unlogged.contains(id); });
  return awaited.empty() ? "" : "its protocol still has earlier commands";
}

std::string node_purge::rewrite_journal() {
  auto& journal = *storage_.journal;
  if (!attempt_.last_segment) {
    const auto last = journal.stop_reusing_files();
    if (const auto* failed = std::get_if<failure>(&last))
      return failed->message;
    attempt_.last_segment = std::get<std::uint64_t>(last);
  }
  // One file in each round, since commits wait meanwhile.
  const auto moved = journal.replace_oldest({*attempt_.last_segment});
  if (const auto* failed = std::get_if<failure>(&moved))
    return failed->message;
  return journal.oldest_generation() > *attempt_.last_segment ? "" : "it is rewriting its journal";
}

std::vector<std::string> node_purge::kept_copies() const {
  const auto& disk = *storage_.disk;
  auto names = data_set_aside(disk.path());
  auto stores = shard_directory{disk.shards_path()}.stores();
  stores.push_back(disk.state_path());
  for (const auto& store : stores)
    for (const auto& folder : damaged_files{store}.folders())
      names.push_back(folder.lexically_relative(disk.path()));
  for (const auto& folder : {disk.path(), disk.shards_path()}) {
    std::error_code error;
    for (std::filesystem::directory_iterator entry{folder, error}, end; !error && entry != end;
         entry.increment(error))
      if (const auto name = entry->path().filename().string();
          name.contains("diverged-") || name.contains(".set-aside-"))
        names.push_back(entry->path().lexically_relative(disk.path()));
  }
  return names;
}

}  // namespace quorate
