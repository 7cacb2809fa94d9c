// SPDX-License-Identifier: BSD-3-Clause
// Snapshots that were uploaded to a node in order to restore shards.
#pragma once

#include "actors/messages.pb.h"
#include "actors/store.hpp"
#include "runtime/recovery/snapshot_loader.hpp"
#include "runtime/storage/durable_files.hpp"

namespace quorate {

/// Turns a verified snapshot into that of one of its shard's descendants. It changes the header, and returns the changes to the
/// rows. May be null.
using snapshot_division =
    std::function<std::variant<store_batch, failure>(wire::SnapshotHead&, const store_view&)>;

/// The folder `uploads` among a node's shards. An upload's rows go straight into a store of their own, in `<ID>.part`. Once
/// verified, that folder becomes `<ID>.store`. Earlier versions left a file, `<ID>.snapshot`, which `load` still reads.
/// Durability: an upload is durable after `finish`. Until then, only this object and its copies can continue it.
/// Thread-safe. All functions block.
class shard_uploads {
public:
  /// `disk_reserve` is cluster.limits.disk-reserve, which uploads leave free.
  explicit shard_uploads(const std::filesystem::path& shards_path, std::uint64_t disk_reserve = 0);

  /// Appends the part of `piece` that is new, so that repeating a piece is harmless. Offset 0 starts over. Damage is reported
  /// by `finish`.
  /// Errors: invalid_command for a gap, overloaded, disk_full, io_failed.
  [[nodiscard]] status write(std::uint64_t id, std::uint64_t offset, std::string_view piece) const;
  /// Verifies the whole upload and returns its header. Deletes it if it is no intact snapshot of a shard.
  /// Only the first call for an upload edits and divides it. Errors: invalid_command, io_failed, and those of `divide`.
  [[nodiscard]] std::variant<wire::SnapshotHead, failure>
  finish(std::uint64_t id, const snapshot_edit& edit = {}, const snapshot_division& divide = {}) const;
  [[nodiscard]] bool is_finished(std::uint64_t id) const;
  /// Makes a finished upload the content of `state`, at `start_of` its header. Errors: corrupt, io_failed.
  [[nodiscard]] status load(std::uint64_t id, store& state) const;
  /// Like `load` without a copy: renames the upload's store to the empty folder `to`. Does nothing if that is impossible.
  [[nodiscard]] status move_store(std::uint64_t id, const std::filesystem::path& to) const;

  void remove(std::uint64_t id) const;
  /// Deletes the uploads that have not changed for an hour or cannot be continued, and returns how many are left.
  std::size_t remove_abandoned() const;

  /// The index at which a restored group starts. It is never 0, which would let a replica without the state
  /// vote.
  [[nodiscard]] static log_index start_of(const wire::SnapshotHead& head) {
    return log_index{head.next() == 0 ? 1 : head.next()};
  }

private:
  struct transfer;
  struct transfers;

  [[nodiscard]] std::filesystem::path path_of(std::uint64_t id, const char* extension) const;
  [[nodiscard]] status begin(std::uint64_t id) const;
  /// Deletes what interrupted restores have left in the way. Fails with `disk_full` if `bytes` still do not fit.
  [[nodiscard]] status make_room(const transfer& upload, std::size_t bytes) const;
  [[nodiscard]] status seal(std::uint64_t id, transfer& upload, const snapshot_edit& edit,
                            const snapshot_division& divide) const;
  [[nodiscard]] std::variant<wire::SnapshotHead, failure> saved_head(std::uint64_t id) const;

  std::filesystem::path path_;
  durable_files files_;
  std::uint64_t disk_reserve_;
  std::shared_ptr<transfers> open_;
};

}  // namespace quorate
