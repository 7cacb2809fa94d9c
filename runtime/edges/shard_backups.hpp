// SPDX-License-Identifier: BSD-3-Clause
// The interface through which a client protocol backs up and restores shards.
#pragma once

#include "actors/errors.hpp"
#include "actors/ids.hpp"
#include "runtime/shards/shards.pb.h"

#include <functional>
#include <variant>

namespace quorate {

/// The caller checks permissions. Thread-safe.
class shard_backups {
public:
  static constexpr std::size_t piece_bytes_max = 1024 * 1024;

  virtual ~shard_backups() = default;

  /// Returns a generator of a snapshot file of this node's replica (see http_answer::pieces), and sets all
  /// fields of `head` except `current`. Fails with `moved` if the node has no usable replica. Does not block.
  [[nodiscard]] virtual std::variant<std::function<bool(std::string&)>, failure>
  snapshot(const shards::Shard& row, wire::SnapshotHead& head) const = 0;
  /// Whether this node's replica of the group is a member and serves.
  [[nodiscard]] virtual bool serves(group_id group) const = 0;
  /// Whether the row lists this node as a holder.
  [[nodiscard]] virtual bool holds(const shards::Shard& row) const = 0;

  /// Writes a piece of a snapshot file to this node's disk. Blocks.
  [[nodiscard]] virtual status upload(std::uint64_t id, std::uint64_t offset, std::string_view piece) = 0;
  /// Verifies the uploaded file, makes it durable, and returns the command that restores its shard in
  /// `keyspace` from this node. A new keyspace gets `replicas`, or with 0 as many as the shard had members.
  /// Blocks.
  [[nodiscard]] virtual std::variant<shards::Command, failure>
  prepare_restore(const std::string& keyspace, std::uint64_t id, std::uint32_t replicas) = 0;
};

}  // namespace quorate
