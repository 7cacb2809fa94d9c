// SPDX-License-Identifier: BSD-3-Clause
// Turns the figures of a node's disks and shard stores into what its reconciler and the planners need.
#pragma once

#include "runtime/shards/replica_messages.hpp"
#include "runtime/storage/disk_watch.hpp"

namespace quorate {

/// How many bytes of shard replicas a node can still take, or must shed. Both aim at one and a half reserves of free
/// space, so a node that has just received or shed replicas is well away from doing the opposite. `log_bytes` is the most
/// that the journal keeps of a copy.
[[nodiscard]] disk_room room_for_shards(const disk_sample& sample, std::uint64_t log_bytes);

/// Reports a change of the disk level at once, and sizes at most once a second. Thread-safe.
class capacity_meter {
public:
  struct parts {
    std::uint64_t log_bytes = 0;
    std::uint32_t replicas_max = 0;
    std::function<std::map<group_id, std::uint64_t>()> store_bytes;
    std::uint32_t cores = 0;
    /// See disk_shard_stores. Either may be null.
    std::function<std::uint64_t()> shared_bytes = {};
    std::function<bool()> lacks_hard_links = {};
  };
  /// Each returns false while its role does not run yet.
  struct listeners {
    std::function<bool(const disk_room&)> room;
    std::function<bool(const disk_measured&)> measured;
  };

  explicit capacity_meter(parts given) : parts_(std::move(given)) {
    room_.replicas_max = parts_.replicas_max;
  }

  void connect(listeners to);
  /// From one thread at a time.
  void on(const disk_sample& sample);

  [[nodiscard]] disk_room room() const;
  [[nodiscard]] disk_measured measured() const;

private:
  const parts parts_;
  std::chrono::steady_clock::time_point sizes_due_;
  std::uint64_t shared_bytes_ = 0;

  mutable std::mutex mutex_;  ///< guards the rest
  listeners listeners_;
  disk_room room_;
  disk_measured measured_;
  bool room_told_ = false;
  bool measured_told_ = false;
};

}  // namespace quorate
