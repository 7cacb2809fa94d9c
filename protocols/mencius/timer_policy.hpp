// SPDX-License-Identifier: BSD-3-Clause
// How Mencius's timers follow the measured round.
#pragma once

#include "actors/ids.hpp"

#include <algorithm>

namespace quorate::mencius {

/// Group 0 has short, fixed timers, for the fastest failover. A node may run hundreds of shards on one event loop.
/// With the same timers, a load peak would make all of them poll, repeat and revoke at once, and that work would
/// keep the loop overloaded. So a shard's timers grow with its rounds.
class timer_policy {
public:
  timer_policy() = default;
  explicit timer_policy(group_id group) : is_shard_(group != group_id{0}) {}

  [[nodiscard]] bool is_shard() const { return is_shard_; }

  /// The estimate of a round before the first measurement.
  [[nodiscard]] duration first_round() const { return is_shard_ ? shard_round_step : duration{0}; }

  /// The estimate after one more measurement. A round that spanned a partition is an outlier, so growth takes
  /// several.
  [[nodiscard]] duration next_round(duration estimate, duration measured) const {
    using namespace std::chrono_literals;
    if (!is_shard_)
      return estimate + (std::min<duration>({measured, 50ms, estimate * 2 + 1ms}) - estimate) / 8;
    measured = std::min<duration>({measured, 1s, estimate * 2 + shard_round_step});
    return estimate + (measured - estimate) / (measured > estimate ? 4 : 8);
  }

  /// `fixed` in group 0; in a shard, `scaled` if that is longer.
  [[nodiscard]] duration at_least(duration fixed, duration scaled) const {
    return is_shard_ ? std::max(fixed, scaled) : fixed;
  }

private:
  static constexpr duration shard_round_step = std::chrono::milliseconds{10};

  bool is_shard_ = false;
};

}  // namespace quorate::mencius
