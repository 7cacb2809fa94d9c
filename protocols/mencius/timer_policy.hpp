// SPDX-License-Identifier: BSD-3-Clause
// How Mencius's timers follow the measured round.
#pragma once

#include "actors/ids.hpp"

#include <algorithm>

namespace quorate::mencius {

/// Group 0 has short, fixed timers, for the fastest failover. A node may run hundreds of shards on one event loop.
/// With the same timers, a load peak would make all of them poll, repeat and revoke at once, and that work would
/// keep the loop overloaded. So a shard's timers grow with its rounds. In every group they are also
/// bounded below by the network: see `round_trips`.
class timer_policy {
public:
  /// The shortest interval at which a wide member sends its claim.
  static constexpr duration beat = std::chrono::milliseconds{5};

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

  /// The interval of a wide member's claims. A shard sends fewer the longer it is idle, and the more its
  /// rounds exceed the network's round trip, so that hundreds of shards do not overload the node with them.
  [[nodiscard]] duration beat_every(duration idle_for, duration overload) const {
    return at_least(beat, std::max({2 * beat, idle_for / 8, overload}));
  }

  /// How long an idle wide member keeps sending claims before it yields. A shard yields before it sleeps.
  [[nodiscard]] duration paced_for(bool has_written) const {
    using namespace std::chrono_literals;
    return !is_shard_ ? 10s : has_written ? 1s : 0s;
  }

private:
  static constexpr duration shard_round_step = std::chrono::milliseconds{10};

  bool is_shard_ = false;
};

}  // namespace quorate::mencius
