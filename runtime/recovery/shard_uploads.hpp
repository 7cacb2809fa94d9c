// SPDX-License-Identifier: BSD-3-Clause
// Snapshot files that were uploaded to a node in order to restore shards.
#pragma once

#include "actors/messages.pb.h"
#include "actors/store.hpp"
#include "runtime/storage/durable_files.hpp"

namespace quorate {

/// The folder `uploads` among a node's shards. An upload is `<ID>.part` while it grows, and `<ID>.snapshot`
/// once verified.
/// Durability: `finish` syncs the file, and `load` deletes it only when the store durably has its content.
/// Stateless, and so thread-safe for different uploads. All functions block.
class shard_uploads {
public:
  /// `disk_reserve` is cluster.limits.disk-reserve, which uploads leave free.
  explicit shard_uploads(const std::filesystem::path& shards_path, std::uint64_t disk_reserve = 0)
      : path_(shards_path / "uploads"), files_(system_calls::real()), disk_reserve_(disk_reserve) {}

  /// Replaces the upload from `offset` on by `piece`, so that repeating a piece is harmless.
  /// Errors: invalid_command for a gap, overloaded, disk_full, io_failed.
  [[nodiscard]] status write(std::uint64_t id, std::uint64_t offset, std::string_view piece) const;
  /// Verifies the whole upload and returns its header. Deletes it if it is no intact snapshot of a shard.
  /// Errors: invalid_command, io_failed.
  [[nodiscard]] std::variant<wire::SnapshotHead, failure> finish(std::uint64_t id) const;
  [[nodiscard]] bool is_finished(std::uint64_t id) const;
  /// Makes a finished upload the content of `state`, at `start_of` its header. Errors: corrupt, io_failed.
  [[nodiscard]] status load(std::uint64_t id, store& state) const;

  void remove(std::uint64_t id) const;
  /// Deletes the uploads that have not changed for an hour, and returns how many are left.
  std::size_t remove_abandoned() const;

  /// The index at which a restored group starts. It is never 0, which would let a replica without the state
  /// vote.
  [[nodiscard]] static log_index start_of(const wire::SnapshotHead& head) {
    return log_index{head.next() == 0 ? 1 : head.next()};
  }

private:
  [[nodiscard]] std::filesystem::path path_of(std::uint64_t id, bool finished) const;

  std::filesystem::path path_;
  durable_files files_;
  std::uint64_t disk_reserve_;
};

}  // namespace quorate
