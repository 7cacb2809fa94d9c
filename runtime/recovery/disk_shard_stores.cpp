// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/recovery/disk_shard_stores.hpp"

#include "runtime/members/epoch_record.hpp"
#include "runtime/recovery/shard_uploads.hpp"
#include "runtime/recovery/state_check.hpp"
#include "runtime/shards/shard_map.hpp"
#include "runtime/state/store_keys.hpp"
#include "runtime/storage/linked_files.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// Whether a directory has at most the files that RocksDB writes before a new database exists. It replaces them.
bool has_no_database_yet(const std::filesystem::path& directory, std::error_code& error) {
  if (!std::filesystem::exists(directory, error))
    return true;
  return std::ranges::all_of(std::filesystem::directory_iterator{directory, error}, [](const auto& entry) {
    const auto name = entry.path().filename().string();
    return name == "LOCK" || name == "IDENTITY" || name == "MANIFEST-000001" || name.ends_with(".dbtmp");
  });
}

bool starts_from_upload(const shards::Shard& row, disk_id disk) {
  return row.upload() != 0 && find_disk(row.first(), disk) != nullptr;
}

}  // namespace

disk_shard_stores::disk_shard_stores(site where, std::shared_ptr<const journal> saved,
                                     storage_options options, node_logger& log)
    : site_(std::move(where)), directory_(site_.path), journal_(std::move(saved)),
      resources_(options.sizes.scale, options.shard_files / limits::replicas_of_node_max,
                 options.shard_block_bytes, options.shard_memtable_bytes),
      journal_folder_(options.sizes.journal), options_(std::move(options)), log_(log) {
  options_.sizes.journal = journal_folder_;
  options_.sizes.memory = store_resources::memtable_bytes;
  options_.sizes.memory_max = 0;
  options_.sizes.rows = options_.shard_rows ? &options_.shard_rows : nullptr;
  options_.sizes.shared = &resources_;
  directory_.remove_leftovers();
  shard_uploads{site_.path}.remove_abandoned();
}

shard_stores::opened disk_shard_stores::open(const shards::Shard& row) {
  if (auto found = find(group_id{row.group()}))
    return found;
  return adopt(row, open_checked(row));
}

shard_stores::opened disk_shard_stores::clone(const shards::Shard& child, const child_edit& edit) {
  const group_id group{child.group()};
  const auto path = directory_.path_of(group);
  std::error_code error;
  const auto is_new = !find(group) && has_no_database_yet(path, error) &&
                      state_restore::lowest_usable_index(
                          *journal_->view(lasting_role(role_kind::replica, group))) == log_index{0};
  // `open` could create an empty store, which would never be cloned.
  if (error)
    return failure{errc::io_failed, path.string() + " cannot be accessed: " + error.message()};
  if (!is_new)
    return open(child);
  if (auto failed = copy_parent(child, edit))
    return std::move(*failed);
  // The folder exists by now, so the higher limit applies: the parent's files are released only after its children have run.
  if (auto failed = admit(group))
    return std::move(*failed);
  // Requests are waiting, and the store was open a moment ago, so it is not checked.
  return adopt(child, rocks_store::open(path, database::must_exist, options_.sizes, options_.on_damage));
}

status disk_shard_stores::copy_parent(const shards::Shard& child, const child_edit& edit) const {
  // For the manifests, the options and the table with the edit.
  constexpr std::uint64_t clone_bytes_max = 4u << 20;
  auto found = find_parent(child);
  if (auto* failed = std::get_if<failure>(&found))
    return std::move(*failed);
  auto& parent = dynamic_cast<rocks_store&>(*std::get<std::shared_ptr<store>>(found));
  // The copy begins with a flush of the parent, and a failed flush ends the node.
  if (const auto needed = parent.figures().memtable_bytes + clone_bytes_max; parent.space().free < needed)
    return failure{errc::disk_full, site_.path.string() + " has less than " + std::to_string(needed) +
                                        " bytes free; make room on its disk"};
  const group_id from{child.parent()};
  const group_id to{child.group()};
  const auto folder = directory_.clone_path(from, to);
  std::error_code ignored;
  std::filesystem::remove_all(folder, ignored);
  auto failed = parent.keep_copy(shard_directory::clone_name(to));
  if (!failed)
    failed = edit_copy(folder, edit);
  if (!failed)
    failed = directory_.finish_clone(from, to);
  std::filesystem::remove_all(folder, ignored);
  return failed;
}

status disk_shard_stores::edit_copy(const std::filesystem::path& folder, const child_edit& edit) const {
  auto sizes = options_.sizes;
  sizes.reserve = 0;        // no compactions of its own, which closing would wait for
  sizes.keeps_staged = {};  // drops a snapshot that the parent was receiving
  auto result = rocks_store::open(folder, database::must_exist, sizes, options_.on_damage);
  if (auto* failed = std::get_if<failure>(&result))
    return std::move(*failed);
  auto& copy = *std::get<std::unique_ptr<rocks_store>>(result);
  // The edit reads the copy, because the parent's state may be replaced or dropped at any moment.
  auto edited = edit(copy);
  if (auto* failed = std::get_if<failure>(&edited))
    return std::move(*failed);
  const auto& [changes, next] = std::get<child_state>(edited);
  if (auto failed = copy.write(changes, next))
    return failed;
  return copy.flush_and_wait();
}

shard_stores::opened disk_shard_stores::adopt(const shards::Shard& row, rocks_store::opened result) {
  const group_id group{row.group()};
  if (auto* failed = std::get_if<failure>(&result))
    return std::move(*failed);
  const std::shared_ptr<rocks_store> state = std::get<std::unique_ptr<rocks_store>>(std::move(result));
  if (starts_from_upload(row, site_.disk) && !state->get(store_keys::epoch)) {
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
  std::call_once(links_probed_, [&] { lacks_hard_links_ = !has_hard_links(directory_.path_of(group)); });
  const std::lock_guard lock{mutex_};
  stores_.emplace(group, state);
  if (row.parent() != 0) {
    linked_.insert({group, group_id{row.parent()}});
    parents_.emplace(row.parent());
  }
  if (is_parent(row))
    linked_.insert(group);
  // After a start, a parent may be opened before its children or after them.
  for (const auto parent : {group, group_id{row.parent()}})
    if (parents_.contains(parent) && stores_.contains(parent))
      stores_.at(parent)->keep_files();
  disk_bytes_expire_ = {};
  return std::shared_ptr<store>{state};
}

rocks_store::opened disk_shard_stores::open_checked(const shards::Shard& row) const {
  const group_id group{row.group()};
  const auto path = directory_.path_of(group);
  wire::Hello bootstrap;
  *bootstrap.mutable_epoch() = row.first();
  state_check check{{path, group, site_.boot, site_.disk, std::move(bootstrap)}, *journal_, options_, log_};
  std::error_code error;
  const auto is_new = check.can_replay() && has_no_database_yet(path, error);
  if (auto failed = admit(group))
    return std::move(*failed);
  if (is_new && starts_from_upload(row, site_.disk))
    if (auto failed = shard_uploads{site_.path}.move_store(row.upload(), path))
      return std::move(*failed);
  return is_new && !error ? rocks_store::open(path, database::may_be_new, options_.sizes, options_.on_damage)
                          : check.open(options_.sizes);
}

status disk_shard_stores::admit(group_id group) const {
  // What a small store has open. Stores that exist are opened up to that density, since they may have the only copy.
  constexpr std::uint64_t files_per_small_store = 6;
  const auto files = options_.shard_files;
  const std::lock_guard admitting{admitting_};
  std::error_code missing;
  const auto exists = std::filesystem::exists(directory_.path_of(group), missing);
  const auto others = [&] {
    if (!exists)
      return directory_.count();
    const std::lock_guard lock{mutex_};
    return stores_.size();
  }();
  // With its full share a node has no limit here, because a restore or a move may exceed the planner's for a while.
  if (options_.limits_shard_stores && files < limits::replicas_of_node_max * limits::files_per_replica &&
      others >= files / (exists ? files_per_small_store : limits::files_per_replica))
    return failure{errc::overloaded, directory_.path_of(group).string() + " is not opened: this node has " +
                                         std::to_string(others) +
                                         " other shard replicas, and file descriptors for " +
                                         std::to_string(files / limits::files_per_replica) +
                                         "; raise ulimit -n and restart it, or add nodes"};
  return directory_.create(group);
}

std::shared_ptr<store> disk_shard_stores::find(group_id group) const {
  const std::lock_guard lock{mutex_};
  const auto found = stores_.find(group);
  return found == stores_.end() ? nullptr : found->second;
}

status disk_shard_stores::erase(group_id group, bool set_aside) {
  std::unique_lock lock{mutex_};
  if (auto entry = stores_.extract(group)) {
    disk_bytes_expire_ = {};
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
  parents_.erase(group);
  lock.unlock();
  return set_aside ? directory_.set_aside(group) : directory_.erase(group);
}

void disk_shard_stores::measure_when_due() const {
  // Keeps the cost of polling independent of the number of stores.
  constexpr duration kept_per_store = std::chrono::milliseconds{50};
  const auto now = std::chrono::steady_clock::now();
  if (now < disk_bytes_expire_)
    return;
  disk_bytes_expire_ = now + kept_per_store * std::ssize(stores_);
  disk_bytes_ = 0;
  store_bytes_.clear();
  const auto linked = std::exchange(linked_, {});
  std::map<std::uint64_t, std::uint64_t> of_children;  // sizes by inode
  for (const auto& [group, state] : stores_) {
    const auto bytes = state->disk_bytes();
    const auto shared = linked.contains(group) ? directory_.bytes_shared(group) : 0;
    if (shared > 0)
      linked_.insert(group);
    if (shared > 0 && !parents_.contains(group))
      for (const auto& file : linked_files_in(directory_.path_of(group)))
        of_children[file.inode] = file.bytes;
    disk_bytes_ += bytes - std::min(bytes, shared);
    store_bytes_.emplace_hint(store_bytes_.end(), group, bytes + state->figures().memtable_bytes);
  }
  shared_bytes_ = 0;
  for (const auto& [inode, bytes] : of_children)
    shared_bytes_ += bytes;
  *resources_.disk_bytes() = disk_bytes_;
}

std::uint64_t disk_shard_stores::shared_bytes() const {
  const std::lock_guard lock{mutex_};
  measure_when_due();
  return shared_bytes_;
}

std::uint64_t disk_shard_stores::disk_bytes() const {
  const std::lock_guard lock{mutex_};
  measure_when_due();
  return disk_bytes_;
}

std::map<group_id, std::uint64_t> disk_shard_stores::store_bytes() const {
  const std::lock_guard lock{mutex_};
  measure_when_due();
  return store_bytes_;
}

}  // namespace quorate
