// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/clock_pace.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace quorate {

namespace {

using std::chrono::milliseconds;

constexpr duration step_interval_min = milliseconds{50};
/// A single longer commit is taken for an outage, which says nothing about the links.
constexpr duration slow_step_latency = milliseconds{1'000};
constexpr duration step_latency_max = milliseconds{2'000};
constexpr std::size_t step_latencies_kept = 8;

std::uint64_t whole_ms(duration time) {
  return static_cast<std::uint64_t>(std::chrono::duration_cast<milliseconds>(time).count());
}

/// The latency of this rank, from 0 for the shortest, plus a quarter.
duration with_margin(const std::deque<duration>& latencies, std::size_t rank) {
  std::vector<duration> sorted(latencies.begin(), latencies.end());
  std::ranges::sort(sorted);
  return sorted[rank] * 5 / 4;
}

}  // namespace

void clock_pace::observe(time_point now, std::uint64_t clock_ms, std::optional<std::uint64_t> horizon_ms) {
  const duration clock = milliseconds{clock_ms};
  if (observed_ && horizon_)
    origin_ = std::min(now - clock, std::max(origin_, now - *horizon_));
  else if (!observed_ || clock != clock_)
    origin_ = now - clock;
  observed_ = true;
  clock_ = clock;
  horizon_ = horizon_ms ? std::optional<duration>{milliseconds{*horizon_ms}} : std::nullopt;
}

void clock_pace::record_latency(duration latency) {
  const auto slow = latency > std::max(slow_step_latency, 4 * expected_);
  if (!std::exchange(last_step_slow_, slow) && slow)
    return;
  latencies_.push_back(std::min(latency, step_latency_max));
  if (latencies_.size() > step_latencies_kept)
    latencies_.pop_front();
}

duration clock_pace::latency() const {
  if (latencies_.empty())
    return expected_ * 5 / 4;
  // The second largest, to ignore a single outlier.
  return with_margin(latencies_, latencies_.size() - std::min<std::size_t>(latencies_.size(), 2));
}

std::uint64_t clock_pace::step_ms(time_point now) const {
  return whole_ms(std::max(now - origin_ - clock_, duration{}));
}

time_point clock_pace::next_step_at() const {
  const auto wait =
      horizon_ ? std::clamp<duration>(*horizon_ - clock_ - latency(), step_interval_min, interval) : interval;
  return origin_ + clock_ + wait;
}

std::uint64_t clock_pace::wanted_lead_ms() const {
  // Steps follow one another at the usual latency, and the last one may be a slow one.
  const auto usual = latencies_.empty() ? latency() : with_margin(latencies_, (latencies_.size() - 1) / 2);
  return whole_ms(std::max<duration>(interval, usual) + latency());
}

duration clock_pace::takeover_timeout() const {
  return horizon_ ? std::max<duration>(interval, *horizon_ - clock_ - step_interval_min) : interval;
}

}  // namespace quorate
