// SPDX-License-Identifier: BSD-3-Clause
// Measures the time by which a group's idempotency keys age.
#pragma once

#include "runtime/replica/idempotency.hpp"

namespace quorate {

/// Decides when this member proposes a key_expiry::step. A group without keys gets none, and a sleeping shard catches up when it wakes.
/// Invariant: a step reports no more time than has passed since this replica saw the clock at the step's `from_ms`.
class key_expiry_pace {
public:
  static constexpr duration step_interval = std::chrono::minutes{1};

  /// `turn` counts the members that come before this one. `now` is monotonic, and goes on while a shard sleeps.
  [[nodiscard]] std::optional<key_expiry::step> next_step(const idempotency_table& keys, log_index executed,
                                                          std::size_t turn, time_point now,
                                                          std::uint64_t wall_ms);

private:
  std::optional<std::uint64_t> seen_ms_;
  time_point seen_since_{};
  time_point proposed_at_ = time_point::min();
  log_index proposed_after_;
  std::optional<time_point> expired_since_;  ///< keys have waited to be erased
};

}  // namespace quorate
