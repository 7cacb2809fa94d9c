// SPDX-License-Identifier: BSD-3-Clause
// The stores of a node's shards in its data directory.
#pragma once

#include "runtime/recovery/node_storage.hpp"
#include "runtime/shards/shard_stores.hpp"
#include "runtime/storage/shard_directory.hpp"

#include <atomic>
#include <map>
#include <mutex>
#include <set>

namespace quorate {

/// One RocksDB database per group, all on shared budgets and threads. A store is checked against the journal before it is
/// opened, so one that is damaged or missing is rebuilt and never comes back empty (state_check.hpp).
class disk_shard_stores final : public shard_stores {
public:
  struct site {
    std::filesystem::path path;
    boot_id boot;
    disk_id disk;
  };
  struct hooks {
    /// A write or a flush has failed.
    std::function<void(const failure&)> failed;
    /// A peer's state has replaced a placeholder, so the replica must start again.
    std::function<void()> restored;
  };

  /// `options.sizes` are those of group 0's state. `log` must outlive the object.
  disk_shard_stores(site where, std::shared_ptr<const journal> saved, storage_options options,
                    node_logger& log);

  /// Call it before the first `open`.
  void set_hooks(hooks given) { hooks_ = std::move(given); }

  [[nodiscard]] opened open(const shards::Shard& row) override;
  [[nodiscard]] std::shared_ptr<store> find(group_id group) const override;
  [[nodiscard]] status erase(group_id group, bool set_aside) override;
  /// Links the parent's table and blob files instead of copying them. A child that has a database, or whose journal needs a
  /// state, is only opened.
  [[nodiscard]] opened clone(const shards::Shard& child, const child_edit& edit) override;

  /// Of all open stores, with files that a split has linked counted once. With many stores, the figure may be a few seconds old.
  [[nodiscard]] std::uint64_t disk_bytes() const;
  /// The size of each open store, with the writes that it has not flushed yet. As old as `disk_bytes`.
  [[nodiscard]] std::map<group_id, std::uint64_t> store_bytes() const;
  /// The size of the files that children of splits still share. They take as much again once the children have rewritten their
  /// parts of them. As old as `disk_bytes`.
  [[nodiscard]] std::uint64_t shared_bytes() const;
  /// Whether a clone copies its parent's files. False until the first store is open.
  [[nodiscard]] bool lacks_hard_links() const { return lacks_hard_links_; }
  /// The number of replaced replicas whose files are kept. Lists the directory.
  [[nodiscard]] std::size_t set_aside() const { return directory_.count_set_aside(); }
  [[nodiscard]] const store_resources& resources() const { return resources_; }

private:
  [[nodiscard]] rocks_store::opened open_checked(const shards::Shard& row) const;
  /// Takes the result of opening the row's database into use.
  [[nodiscard]] opened adopt(const shards::Shard& row, rocks_store::opened result);
  /// Creates the child's folder. Leaves nothing behind if it fails.
  [[nodiscard]] status copy_parent(const shards::Shard& child, const child_edit& edit) const;
  [[nodiscard]] status edit_copy(const std::filesystem::path& folder, const child_edit& edit) const;
  /// Creates the group's folder, unless the file descriptors do not suffice for its store.
  [[nodiscard]] status admit(group_id group) const;
  /// \pre the mutex is held
  void measure_when_due() const;

  const site site_;
  const shard_directory directory_;
  const std::shared_ptr<const journal> journal_;
  const store_resources resources_;
  const std::string journal_folder_;  ///< `options_` refers to it
  storage_options options_;
  node_logger& log_;
  hooks hooks_;
  std::once_flag links_probed_;
  std::atomic<bool> lacks_hard_links_ = false;

  mutable std::mutex admitting_;  ///< from counting the folders to creating one
  mutable std::mutex mutex_;      ///< guards the rest
  mutable std::map<group_id, std::uint64_t> store_bytes_;
  mutable std::set<group_id> linked_;  ///< the stores that may share files with another
  std::set<group_id> parents_;         ///< the groups that have children on this node
  mutable std::uint64_t disk_bytes_ = 0;
  mutable std::uint64_t shared_bytes_ = 0;
  mutable std::chrono::steady_clock::time_point disk_bytes_expire_;
  std::map<group_id, std::shared_ptr<rocks_store>> stores_;
  std::map<group_id, std::weak_ptr<const void>> closing_;  ///< see rocks_store::lifetime
};

}  // namespace quorate
