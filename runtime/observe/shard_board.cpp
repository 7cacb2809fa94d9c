// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/observe/shard_board.hpp"

namespace quorate {

void shard_board::set_view(shared_view view) {
  const std::lock_guard lock{mutex_};
  std::erase_if(contents_.totals, [&](const auto& entry) { return view->map->find(entry.first) == nullptr; });
  contents_.view.swap(view);
}

void shard_board::add(const shards::Shard& row) {
  const std::lock_guard lock{mutex_};
  contents_.replicas.try_emplace(group_id{row.group()}, local_replica{row.keyspace(), row.shard()});
  contents_.store_failures.erase(group_id{row.group()});
}

void shard_board::remove(group_id group) {
  const std::lock_guard lock{mutex_};
  contents_.replicas.erase(group);
  contents_.store_failures.erase(group);
}

void shard_board::set_store_failure(const shards::Shard& row, std::string why) {
  const std::lock_guard lock{mutex_};
  contents_.store_failures[group_id{row.group()}] = {row.keyspace(), row.shard(), std::move(why)};
}

void shard_board::report(group_id group, const replica_stats& stats) {
  const std::lock_guard lock{mutex_};
  if (const auto found = contents_.replicas.find(group); found != contents_.replicas.end())
    found->second.replica = stats;
}

void shard_board::report(group_id group, const sync_stats& stats) {
  const std::lock_guard lock{mutex_};
  if (const auto found = contents_.replicas.find(group); found != contents_.replicas.end())
    found->second.sync = stats;
}

void shard_board::set_asleep(group_id group, bool asleep) {
  const std::lock_guard lock{mutex_};
  if (const auto found = contents_.replicas.find(group); found != contents_.replicas.end())
    found->second.asleep = asleep;
}

void shard_board::report(const routing_stats& stats) {
  const std::lock_guard lock{mutex_};
  for (const auto& [keyspace, counts] : stats.keyspaces) {
    auto& totals = contents_.totals[keyspace];
    totals.commands += counts.commands;
    totals.batches += counts.batches;
    totals.forwarded += counts.forwarded;
  }
}

shared_view shard_board::view() const {
  const std::lock_guard lock{mutex_};
  return contents_.view;
}

shard_board::contents shard_board::get() const {
  const std::lock_guard lock{mutex_};
  return contents_;
}

}  // namespace quorate
