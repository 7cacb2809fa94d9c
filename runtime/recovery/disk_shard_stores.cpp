// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/recovery/disk_shard_stores.hpp"

#include "runtime/members/epoch_record.hpp"
#include "runtime/recovery/shard_uploads.hpp"
#include "runtime/recovery/state_check.hpp"
#include "runtime/replica/store_keys.hpp"
#include "runtime/shards/shard_map.hpp"

namespace quorate {

disk_shard_stores::disk_shard_stores(site where, std::shared_ptr<const journal> saved,
                                     storage_options options, node_logger& log)
    : site_(std::move(where)), directory_(site_.path), journal_(std::move(saved)),
      resources_(options.sizes.scale, options.shard_files / limits::replicas_of_node_max),
      options_(std::move(options)), log_(log) {
  options_.sizes.memory = store_resources::memtable_bytes;
  options_.sizes.shared = &resources_;
  directory_.remove_leftovers();
  shard_uploads{site_.path}.remove_abandoned();
}

shard_stores::opened disk_shard_stores::open(const shards::Shard& row) {
  const group_id group{row.group()};
  if (auto found = find(group))
    return found;
  auto result = open_checked(row);
  if (auto* failed = std::get_if<failure>(&result))
    return std::move(*failed);
  const std::shared_ptr<rocks_store> state = std::get<std::unique_ptr<rocks_store>>(std::move(result));
  if (row.upload() != 0 && find_disk(row.first(), site_.disk) != nullptr && !state->get(store_keys::epoch)) {
    const shard_uploads uploads{site_.path};
    if (!uploads.is_finished(row.upload()))
      log_.write(severity::error, "storage",
                 "the snapshot for shard " + std::to_string(row.shard()) + " of keyspace " + row.keyspace() +
                     " is no longer on this node; repeat the restore");
    else if (auto failed = uploads.load(row.upload(), *state))
      return std::move(*failed);
  }
  state->when_failed(hooks_.failed);
  if (state_restore::awaited_index(*state))
    state->when_replaced(hooks_.restored);
  const std::lock_guard lock{mutex_};
  stores_.emplace(group, state);
  warn_of_file_limit();
  return std::shared_ptr<store>{state};
}

rocks_store::opened disk_shard_stores::open_checked(const shards::Shard& row) const {
  const group_id group{row.group()};
  const auto path = directory_.path_of(group);
  wire::Hello bootstrap;
  *bootstrap.mutable_epoch() = row.first();
  state_check check{{path, group, site_.boot, site_.disk, std::move(bootstrap)}, *journal_, options_, log_};
  std::error_code error;
  const auto is_new =
      check.can_replay() && (!std::filesystem::exists(path, error) || std::filesystem::is_empty(path, error));
  if (auto failed = directory_.create(group))
    return std::move(*failed);
  return is_new && !error ? rocks_store::open(path, database::may_be_new, options_.sizes, options_.on_damage)
                          : check.open(options_.sizes);
}

void disk_shard_stores::warn_of_file_limit() {
  if (stores_.size() * store_resources::files_per_store_min <= options_.shard_files ||
      std::exchange(warned_of_files_, true))
    return;
  log_.write(
      severity::warning, "storage",
      "shard stores and client connections together may run out of file descriptors; raise ulimit -n by " +
          std::to_string(store_resources::files_per_store_min) +
          " for each shard replica, or lower cluster.limits.connections");
}

std::shared_ptr<store> disk_shard_stores::find(group_id group) const {
  const std::lock_guard lock{mutex_};
  const auto found = stores_.find(group);
  return found == stores_.end() ? nullptr : found->second;
}

status disk_shard_stores::erase(group_id group, bool set_aside) {
  std::unique_lock lock{mutex_};
  if (auto entry = stores_.extract(group)) {
    closing_[group] = entry.mapped()->lifetime();
    // Closing waits for background work.
    lock.unlock();
    entry.mapped().reset();
    lock.lock();
  }
  // An open database would go on creating and deleting files under this path.
  if (const auto closing = closing_.find(group); closing != closing_.end() && !closing->second.expired())
    return failure{errc::in_use,
                   directory_.path_of(group).string() + " cannot be erased while it is being read"};
  closing_.erase(group);
  lock.unlock();
  return set_aside ? directory_.set_aside(group) : directory_.erase(group);
}

std::uint64_t disk_shard_stores::disk_bytes() const {
  // Keeps the cost of polling independent of the number of stores.
  constexpr duration kept_per_store = std::chrono::milliseconds{50};
  const auto now = std::chrono::steady_clock::now();
  const std::lock_guard lock{mutex_};
  if (now >= disk_bytes_expire_) {
    disk_bytes_expire_ = now + kept_per_store * std::ssize(stores_);
    disk_bytes_ = 0;
    for (const auto& [group, state] : stores_)
      disk_bytes_ += state->disk_bytes();
  }
  return disk_bytes_;
}

}  // namespace quorate
