// SPDX-License-Identifier: BSD-3-Clause
// Computes how far and how often a replicated clock may be moved.
#pragma once

#include "actors/ids.hpp"

#include <chrono>
#include <deque>
#include <optional>

namespace quorate {

/// Relates a replicated clock to this node's time, so that the clock keeps running while its commands are being committed.
///
/// A deadline is the clock's horizon plus a TTL (machine_extensions::clock_horizon). Deadlines set between two observations count
/// from at least the earlier one's horizon, and were set before the later one. None of them is therefore reached early if the
/// clock runs at the rate of real time from "the earlier horizon, at the later observation".
/// Invariant: the allowed value satisfies this for all observations, or runs from a value that the clock already had.
class clock_pace {
public:
  /// The usual time between two steps.
  static constexpr std::chrono::milliseconds interval{200};

  /// The state shows these values, in ms. Without a horizon, only the time since the clock last moved is counted.
  void observe(time_point now, std::uint64_t clock_ms, std::optional<std::uint64_t> horizon_ms);
  /// The latency to assume until a step of this node has been measured.
  void expect_latency(duration latency) { expected_ = latency; }
  /// A step of this node took so long from its proposal to its observation.
  void record_latency(duration latency);

  /// By how many ms the clock may be moved. \pre `observe` was called at `now`
  [[nodiscard]] std::uint64_t step_ms(time_point now) const;
  /// When to propose the next step, so that it commits before the allowed value reaches the horizon.
  [[nodiscard]] time_point next_step_at() const;
  /// The distance from clock to horizon that covers one interval between steps and one commit.
  [[nodiscard]] std::uint64_t wanted_lead_ms() const;
  /// The expected commit latency, with a margin.
  [[nodiscard]] duration latency() const;
  /// How long the clock may stand before another node should move it. It follows the lead that the clock's keeper has set, since
  /// competing steps make commits slower still.
  [[nodiscard]] duration takeover_timeout() const;
  [[nodiscard]] bool has_horizon() const { return horizon_.has_value(); }

private:
  bool observed_ = false;
  bool last_step_slow_ = false;
  time_point origin_{};  ///< the allowed value is the time since then
  duration clock_{};
  duration expected_{};
  std::optional<duration> horizon_;
  std::deque<duration> latencies_;  ///< the most recent ones
};

}  // namespace quorate
