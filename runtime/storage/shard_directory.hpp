// SPDX-License-Identifier: BSD-3-Clause
// The directory that holds the stores of a node's shards.
#pragma once

#include "actors/ids.hpp"
#include "runtime/storage/durable_files.hpp"

#include <vector>

namespace quorate {

/// Has a folder `<group ID>` for each store. It is created with the first one, so a node without shards has none.
/// Durability: a folder loses its name atomically before any file in it is deleted, so a crash never leaves part of an erased
/// store in use. Stateless, and so thread-safe for different groups.
class shard_directory {
public:
  explicit shard_directory(std::filesystem::path path, system_calls& calls = system_calls::real())
      : path_(std::move(path)), files_(calls) {}

  [[nodiscard]] std::filesystem::path path_of(group_id group) const {
    return path_ / std::to_string(group.value);
  }
  /// Durably creates the group's folder if it is missing. Errors: io_failed.
  [[nodiscard]] status create(group_id group) const;
  /// Deletes the group's folder, if there is one. \pre its store is closed. Errors: io_failed.
  [[nodiscard]] status erase(group_id group) const;
  /// Renames it to `<group ID>.set-aside-<n>` instead.
  [[nodiscard]] status set_aside(group_id group) const;
  /// The name under which the parent's store keeps the copy that is to become this child's; see `store::keep_copy`.
  [[nodiscard]] static std::string clone_name(group_id child);
  /// The folder of that copy.
  [[nodiscard]] std::filesystem::path clone_path(group_id parent, group_id child) const {
    return path_of(parent) += "." + clone_name(child);
  }
  /// Makes that folder the child's, atomically and durably. \pre the child has no database. Errors: io_failed.
  [[nodiscard]] status finish_clone(group_id parent, group_id child) const;
  /// The bytes of the group's table and blob files that other folders account for: a file with n hard links counts as 1/n here.
  [[nodiscard]] std::uint64_t bytes_shared(group_id group) const;
  /// The stores' folders, in no order.
  [[nodiscard]] std::vector<std::filesystem::path> stores() const;
  [[nodiscard]] std::size_t count() const;
  /// The number of folders that `set_aside` has made.
  [[nodiscard]] std::size_t count_set_aside() const;
  /// Deletes what an interrupted `erase` or clone has left.
  void remove_leftovers() const;

private:
  [[nodiscard]] status rename_folder(group_id group, const std::filesystem::path& to) const;

  std::filesystem::path path_;
  durable_files files_;
};

}  // namespace quorate
