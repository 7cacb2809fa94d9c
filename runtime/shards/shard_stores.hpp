// SPDX-License-Identifier: BSD-3-Clause
// The stores of a node's shard replicas, on disk or in memory.
#pragma once

#include "actors/store.hpp"
#include "runtime/shards/shards.pb.h"

#include <memory>
#include <variant>

namespace quorate {

/// The edit that turns a copy of a sealed parent's store into its child's.
struct child_state {
  store_batch changes;
  log_index next;  ///< at which the child's log begins
};

/// One store per group. Thread-safe, but `open`, `clone` and `erase` of the same group must not overlap. They may block.
class shard_stores {
public:
  using opened = std::variant<std::shared_ptr<store>, failure>;
  using child_edit = std::function<std::variant<child_state, failure>(const store_view& parent)>;

  virtual ~shard_stores() = default;

  /// Returns the store of the row's group, which is opened or created if it is not open yet. It stays open until `erase`.
  [[nodiscard]] virtual opened open(const shards::Shard& row) = 0;
  /// Null if it is not open. Holding the result, or a view of it, delays `erase`.
  [[nodiscard]] virtual std::shared_ptr<store> find(group_id group) const = 0;
  /// Closes the store and durably erases it, or keeps its data under another name. There may be none.
  /// Errors: in_use (it is still being read; call again), io_failed.
  [[nodiscard]] virtual status erase(group_id group, bool set_aside) = 0;
  /// Like `open`, but a group that has no state yet begins with a copy of the open store of `child.parent()`, changed by
  /// `edit`. The new state appears atomically and durably, so the call can be repeated after a failure or a crash.
  /// The default copies every row, from a view of the parent that it takes on the calling thread.
  /// Errors: in_use (the parent is not open), disk_full, and those of `open` and `edit`.
  [[nodiscard]] virtual opened clone(const shards::Shard& child, const child_edit& edit);

protected:
  /// Returns the store from which `child` is cloned, or why there is none.
  [[nodiscard]] opened find_parent(const shards::Shard& child) const;
};

}  // namespace quorate
