// SPDX-License-Identifier: BSD-3-Clause
// Decides whether a shard's replica has caught up with the other members.
// Internal header: it may change in any release.
#pragma once

#include "actors/messages.pb.h"
#include "runtime/replica/peer_progress.hpp"
#include "runtime/shards/replica_report.hpp"

#include <chrono>
#include <optional>
#include <set>

namespace quorate {

/// Measures the lag in time, because batches differ in size: a replica has caught up while it reaches each position of
/// the other members within `lag_max`.
/// Invariant: it first counts as caught up after it has heard a majority, and has reached their positions.
class replica_lag {
public:
  static constexpr std::chrono::seconds lag_max{5};
  /// A replica that is this many batches behind has not caught up, however recently that began.
  static constexpr std::uint64_t batches_behind_max = 10'000;

  explicit replica_lag(node_id self) : self_(self) {}

  /// Returns starting, catching_up or serving. `next` is this replica's position.
  [[nodiscard]] replica_state update(const wire::Epoch& record, log_index next, const peer_progress& peers,
                                     const std::set<node_id>& unreachable, time_point now);

private:
  node_id self_;
  std::optional<log_index> target_;  ///< unset until a majority has been heard
  time_point target_set_at_{};
  bool caught_up_ = false;
};

}  // namespace quorate
