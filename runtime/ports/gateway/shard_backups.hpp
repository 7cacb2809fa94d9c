// SPDX-License-Identifier: BSD-3-Clause
// The interface through which a client protocol backs up and restores shards.
#pragma once

#include "actors/errors.hpp"
#include "actors/ids.hpp"
#include "runtime/shards/shards.pb.h"

#include <functional>
#include <optional>
#include <variant>

namespace quorate {

struct shard_restore_request {
  std::string keyspace;
  std::uint64_t upload = 0;
  std::uint32_t replicas = 0;  ///< of a new keyspace; 0: as many as the shard had members
  /// The identity that the keyspace must have; the snapshot may then be of any keyspace. With 0, it must be of this one.
  std::uint64_t into = 0;
  /// Makes this shard empty. `upload` is then a new random number, and nothing is uploaded.
  std::optional<std::uint32_t> empty_shard = std::nullopt;
  bool paused = false;  ///< the actors' timers and messages wait until they are resumed
  /// Not 0: the snapshot fills shard `shard` of so many, which must be its own shard or a descendant.
  std::uint32_t shards = 0;
  std::uint32_t shard = 0;
  bool dry_run = false;  ///< deletes the upload after all checks; the command must then not be executed
};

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
  /// The same with all options.
  [[nodiscard]] virtual std::variant<shards::Command, failure> prepare(const shard_restore_request& request) {
    if (request.into != 0 || request.empty_shard || request.paused || request.shards != 0 || request.dry_run)
      return failure{errc::not_spoken, "this node supports only the plain restore of an upload"};
    return prepare_restore(request.keyspace, request.upload, request.replicas);
  }
};

}  // namespace quorate
