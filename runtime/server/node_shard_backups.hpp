// SPDX-License-Identifier: BSD-3-Clause
// A node's part in the backup and the restore of shards.
#pragma once

#include "runtime/node/shell/node_host.hpp"
#include "runtime/ports/auth/authenticator.hpp"
#include "runtime/ports/gateway/shard_backups.hpp"
#include "runtime/recovery/node_storage.hpp"
#include "runtime/recovery/shard_uploads.hpp"
#include "runtime/shards/shard_settings.hpp"

namespace quorate {

class node_shard_backups final : public shard_backups {
public:
  using machine_list = decltype(shard_settings::machines);

  /// Both must outlive the object.
  node_shard_backups(const node_host& host, const node_storage& storage, std::uint64_t disk_reserve = 0,
                     std::function<std::uint64_t()> calendar_ms = wall_clock_ms, machine_list machines = {})
      : host_(host), storage_(storage), uploads_(storage.disk->shards_path(), disk_reserve),
        calendar_ms_(std::move(calendar_ms)), machines_(std::move(machines)) {}

  [[nodiscard]] std::variant<std::function<bool(std::string&)>, failure>
  snapshot(const shards::Shard& row, wire::SnapshotHead& head) const override;
  [[nodiscard]] bool serves(group_id group) const override;
  [[nodiscard]] bool holds(const shards::Shard& row) const override;
  [[nodiscard]] status upload(std::uint64_t id, std::uint64_t offset, std::string_view piece) override;
  [[nodiscard]] std::variant<shards::Command, failure>
  prepare_restore(const std::string& keyspace, std::uint64_t id, std::uint32_t replicas) override {
    return prepare({keyspace, id, replicas});
  }
  [[nodiscard]] std::variant<shards::Command, failure> prepare(const shard_restore_request& request) override;

private:
  /// Nothing if the group does not run here or is quarantined.
  [[nodiscard]] std::optional<replica_stats> healthy_replica(group_id group) const;
  /// Fails if this node cannot be the first replica of a restored shard.
  [[nodiscard]] status check_holder(const shard_view* view) const;
  /// Writes the upload that makes a shard empty.
  [[nodiscard]] status upload_empty_shard(const shard_restore_request& request);
  /// A snapshot_division. It leaves a snapshot alone that already has the requested number of shards.
  [[nodiscard]] std::variant<store_batch, failure>
  divide(const shard_restore_request& request, wire::SnapshotHead& head, const store_view& rows) const;

  const node_host& host_;
  const node_storage& storage_;
  shard_uploads uploads_;
  std::function<std::uint64_t()> calendar_ms_;
  machine_list machines_;
};

}  // namespace quorate
