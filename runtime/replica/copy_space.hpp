// SPDX-License-Identifier: BSD-3-Clause
// Decides whether a snapshot fits on the disk, and how much space catch-up may use.
#pragma once

#include "actors/disk_backed.hpp"

#include <cstdint>

namespace quorate::copy_space {

/// The limit of a held log, and of the spool, if the journal is in memory.
inline constexpr std::uint64_t in_memory_bytes_max = std::uint64_t{1} << 30;

/// The free bytes that keep the node from counting as full while it holds states of `state_bytes`. A full node pauses its shard
/// replicas, including one that is catching up.
[[nodiscard]] std::uint64_t preferred_floor(const disk_space& space, std::uint64_t state_bytes);

/// The free bytes that staging leaves if it cannot keep the preferred floor. A replica that the node could do without respects the whole reserve. Any other may use
/// part of it, since the cluster's data can only be deleted while enough replicas are up to date.
[[nodiscard]] std::uint64_t floor_of(const disk_space& space, bool optional_replica);

struct request {
  std::uint64_t floor = 0;
  std::uint64_t disk_bytes = 0;  ///< of the snapshot at its sender; 0: unknown
  bool ran_out = false;          ///< staging has reached the floor before, so `disk_bytes` may be too low
  std::uint64_t floor_alone = floor;  ///< the floor once the current state is gone
};

struct verdict {
  bool fits = false;       ///< staging may begin beside the current state
  bool needs_own = false;  ///< the current state is in the way, and the snapshot is likely to fit without it
  std::uint64_t missing = 0;  ///< by the estimate
};

/// The estimate includes the sender's garbage, so a snapshot is tried if two thirds of it fit. Staging itself stops at the floor.
[[nodiscard]] verdict judge(const disk_space& space, const request& wanted);

/// Whether the journal may grow by a spool, if the snapshot of `disk_bytes` is to be completed as well.
[[nodiscard]] bool may_spool(const disk_space& space, std::uint64_t disk_bytes);

/// Whether the log may stay longer than its limits. It gives way before the node would reject writes.
[[nodiscard]] bool may_hold_log(const disk_space& space);

}  // namespace quorate::copy_space
