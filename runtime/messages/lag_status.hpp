// SPDX-License-Identifier: BSD-3-Clause
// How far a replica is behind its group, and what follows from that.
#pragma once

#include "actors/traffic.hpp"

#include <algorithm>
#include <chrono>

namespace quorate {

/// A member's lag is the age of the first committed batch that it has not executed and saved. Its pace compares that with
/// the lag of the quickest member, so a delay that all members share leaves it `current`.
enum class member_pace : std::uint8_t {
  current,
  slow,     ///< it still serves, but other members execute its writes sooner
  lagging,  ///< it is not ready
};

/// A shard's replica -> shard_service, at a tick if it has changed. In group 0 it is part of `replica_load` and `admission`.
/// Times below `resolution` are given as 0.
struct lag_status {
  static constexpr std::string_view name = "lag_status";
  static constexpr std::chrono::milliseconds resolution{200};
  /// How far a member is behind the quickest one when it becomes slow, and when it becomes lagging.
  static constexpr std::chrono::milliseconds slow_from{500};
  static constexpr std::chrono::seconds lagging_from{2};
  static constexpr std::chrono::seconds queue_delay_max{2};

  duration lag{};
  member_pace pace = member_pace::current;
  /// How long a new command would wait for the executor. A single slow batch does not count.
  duration queue_delay{};

  /// Whether a client's write with this timeout is refused as `overloaded`, unless another member takes it. The share is
  /// small, because a queue drains slowly beside the usual load.
  [[nodiscard]] bool refuses_write(duration timeout) const {
    return queue_delay > std::min<duration>(timeout / 4, queue_delay_max);
  }
  /// Whether a linearizable read with this timeout is refused. It may have to wait for two barriers.
  [[nodiscard]] bool refuses_read(duration timeout) const {
    return pace == member_pace::lagging && 2 * lag >= timeout;
  }
  friend bool operator==(const lag_status&, const lag_status&) = default;
};
QUORATE_LOCAL_MESSAGE(lag_status, shard_service)

/// The name in JSON and in logs.
[[nodiscard]] std::string_view to_string(member_pace pace);

}  // namespace quorate
