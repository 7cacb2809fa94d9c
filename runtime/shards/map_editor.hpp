// SPDX-License-Identifier: BSD-3-Clause
// Builds the next version of the shard map together with its writes to the store.
#pragma once

#include "runtime/shards/shard_map.hpp"

#include <span>

namespace quorate {

/// The version that a change in the batch at `index` gives the map.
[[nodiscard]] inline std::uint64_t version_at(const shard_map& map, log_index index) {
  return index.next().value + map.head().version_offset();
}

/// The failure of a command that was made from an earlier version of the map.
[[nodiscard]] inline failure outdated_map() {
  return {errc::epoch_changed, "the shard map changed while this request was prepared; retry it"};
}

/// The `sessions_from` of a group that begins with another group's state. It separates their session IDs.
[[nodiscard]] inline std::uint64_t first_session_of(group_id group) {
  constexpr unsigned shift = 18;
  return std::uint64_t{group.value} << shift;
}

/// The steps that the map's commands are made of. Nothing reaches the store before `finish`, so a command
/// that fails halfway changes nothing.
/// Invariant: after `finish`, loading the store yields the returned map.
class map_editor {
public:
  /// `record` is group 0's and outlives the editor. The changes get `version`.
  map_editor(shard_map map, const wire::Epoch& record, std::uint64_t version)
      : map_(std::move(map)), record_(record), nodes_(nodes_in(record)), version_(version) {}

  /// Includes the changes so far. A change invalidates pointers into it, but not a `shard_row`.
  [[nodiscard]] const shard_map& map() const { return map_; }
  [[nodiscard]] const wire::Epoch& record() const { return record_; }
  [[nodiscard]] const cluster_nodes& nodes() const { return nodes_; }
  [[nodiscard]] std::uint64_t version() const { return version_; }

  /// Returns the ID, name and disk of each node. A node that is not among the holders of `row` must be in the
  /// cluster and not draining, or the result is epoch_changed. An empty, overlong or repetitive list is an
  /// invalid_command.
  [[nodiscard]] std::variant<std::vector<wire::Member>, failure> resolve(std::span<const std::uint32_t> ids,
                                                                         const shards::Shard& row = {}) const;
  /// Returns a stable row whose first epoch has `members`. Without `group`, it gets a new group ID.
  [[nodiscard]] shards::Shard new_row(const shards::Keyspace& keyspace, std::uint32_t shard,
                                      std::span<const wire::Member> members, group_id group = {});
  /// Gives out `count` contiguous group IDs, and returns the first.
  [[nodiscard]] std::uint32_t next_groups(std::uint32_t count);

  /// Returns the settings of a keyspace that this change creates.
  [[nodiscard]] shards::Keyspace new_keyspace(shards::Keyspace settings) const;
  /// Adds a keyspace whose rows are all lost placeholders.
  void put_without_data(const shards::Keyspace& settings);

  /// Adds a keyspace or replaces its settings. A new one needs a `put` for each of its rows.
  void put(const shards::Keyspace& settings);
  /// Replaces the settings of a keyspace and removes its shards, each of which then needs a `put`. Parents stay.
  void put_without_rows(const shards::Keyspace& settings);
  /// Stores the row with this change's version. Unless it is a parent, another group that its shard had counts as
  /// replaced.
  void put(shards::Shard row);
  /// Removes the keyspace and its rows, including parents. \pre it exists
  void erase(const std::string& keyspace);
  void erase_parent(group_id group);
  /// Has the replicas of a group without a row set aside instead of erased.
  void mark_replaced(group_id group);
  /// The head, to be changed.
  [[nodiscard]] shards::Head& edit_head();

  /// Counts a group of another history as given out, so that it counts as removed once it has no row.
  void adopt_group(group_id group);
  /// Makes a replaced group unknown to the map, so that its replicas stay and can claim it.
  void disown_group(group_id group);
  /// Raises the version of this change and of all later ones.
  void skip_versions(std::uint64_t count);

  /// Plans that were made from earlier versions stay valid after this change.
  void keep_plans_valid() { invalidates_plans_ = false; }
  /// Appends the writes and returns the new map, or null if nothing changed.
  [[nodiscard]] shared_map finish(store_batch& writes) &&;

private:
  void erase_shards(const std::string& keyspace);
  [[nodiscard]] shard_map::past& edit_past();

  shard_map map_;
  const wire::Epoch& record_;
  cluster_nodes nodes_;
  std::uint64_t version_;
  store_batch writes_;
  std::shared_ptr<shard_map::past> own_past_;
  bool head_changed_ = false;
  bool invalidates_plans_ = true;
};

}  // namespace quorate
