// SPDX-License-Identifier: BSD-3-Clause
// The stores of a node's shard replicas, on disk or in memory.
#pragma once

#include "actors/store.hpp"
#include "runtime/shards/shards.pb.h"

#include <memory>
#include <variant>

namespace quorate {

/// One store per group. Thread-safe, but `open` and `erase` of the same group must not overlap. Both may block.
class shard_stores {
public:
  using opened = std::variant<std::shared_ptr<store>, failure>;

  virtual ~shard_stores() = default;

  /// Returns the store of the row's group, which is opened or created if it is not open yet. It stays open until `erase`.
  [[nodiscard]] virtual opened open(const shards::Shard& row) = 0;
  /// Null if it is not open. Holding the result, or a view of it, delays `erase`.
  [[nodiscard]] virtual std::shared_ptr<store> find(group_id group) const = 0;
  /// Closes the store and durably erases it, or keeps its data under another name. There may be none.
  /// Errors: in_use (it is still being read; call again), io_failed.
  [[nodiscard]] virtual status erase(group_id group, bool set_aside) = 0;
};

}  // namespace quorate
