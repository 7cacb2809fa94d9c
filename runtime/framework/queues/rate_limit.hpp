// SPDX-License-Identifier: BSD-3-Clause
// Spreads the starts of tasks evenly.
#pragma once

#include "runtime/framework/queues/queues.pb.h"

#include <algorithm>
#include <cstdint>

namespace quorate {

/// A token bucket whose only state is the time until which earlier starts have used it up.
/// Invariant: in any time T, at most 1 + (T + tolerance) / interval tasks begin.
/// Source: the generic cell rate algorithm, ITU-T I.371.
class rate_limit {
public:
  /// A task may begin this early, which makes up for the time that it takes to wake a worker.
  static constexpr std::uint64_t tolerance_ms = 50;
  static constexpr std::uint64_t ns_per_ms = 1'000'000;

  /// A rate without a count is no limit. `paced_until_ns` may stem from another rate.
  rate_limit(const queue_wire::Rate& rate, std::uint64_t paced_until_ns, std::uint64_t now_ms)
      : interval_ns_(rate.count() == 0 ? 0
                                       : (rate.period_ms() * ns_per_ms + rate.count() - 1) / rate.count()),
        now_ns_(now_ms * ns_per_ms),
        until_ns_(interval_ns_ == 0 ? now_ns_
                                    : std::clamp(paced_until_ns, now_ns_, horizon_ns() + interval_ns_)) {}

  /// How many tasks may begin now.
  [[nodiscard]] std::uint64_t allowance() const {
    if (interval_ns_ == 0)
      return UINT64_MAX;
    return until_ns_ > horizon_ns() ? 0 : 1 + (horizon_ns() - until_ns_) / interval_ns_;
  }
  /// The state to store, after `starts` further tasks have begun. 0 if it has no effect any more.
  [[nodiscard]] std::uint64_t state_ns(std::uint64_t starts = 0) const {
    const auto until_ns = until_ns_ + starts * interval_ns_;
    return until_ns > now_ns_ ? until_ns : 0;
  }
  /// When the state will be 0, and when the next task may begin.
  [[nodiscard]] std::uint64_t rested_ms() const { return (until_ns_ + ns_per_ms - 1) / ns_per_ms; }
  [[nodiscard]] std::uint64_t allowed_ms() const { return rested_ms() - tolerance_ms; }

private:
  [[nodiscard]] std::uint64_t horizon_ns() const { return now_ns_ + tolerance_ms * ns_per_ms; }

  std::uint64_t interval_ns_;
  std::uint64_t now_ns_;
  std::uint64_t until_ns_;
};

}  // namespace quorate
