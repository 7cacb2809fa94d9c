// SPDX-License-Identifier: BSD-3-Clause
// Estimates the latest calendar time that a majority of a group's members has reached.
// Internal header: it may change in any release.
#pragma once

#include "actors/members.hpp"
#include "protocols/quorum.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <span>

namespace quorate {

/// A peer's report is taken as its time on arrival, which is a lower bound of its clock.
/// Invariant: an estimate is not ahead of the clocks of a majority, as they were in the last `sample_lifetime`.
class majority_clock {
public:
  static constexpr duration sample_lifetime = std::chrono::seconds{3};  ///< members report once a second

  explicit majority_clock(node_id self) : self_(self) {}

  /// Reads this node's clocks. Call it before the other functions. `now` is monotonic.
  void set_own(time_point now, duration wall) {
    // If this clock was set, or the machine was suspended, the same may be true of the others.
    if (std::chrono::abs(wall - now - (wall_ - now_)) > std::chrono::seconds{1}) {
      samples_.clear();
      skew_ = {};
    }
    now_ = now;
    wall_ = wall;
  }

  /// `wall_ms` is 0 if the peer does not report its clock.
  void heard(node_id peer, std::uint64_t wall_ms) {
    std::erase_if(samples_, [&](const auto& one) { return now_ - one.second.at > sample_lifetime; });
    samples_[peer] = {wall_ms, now_};
  }

  /// In milliseconds since 1970. Nothing without recent reports from a majority; 0 if too few of these have a clock.
  [[nodiscard]] std::optional<std::uint64_t> estimate(std::span<const member> members) {
    times_.clear();
    for (const auto& one : members)
      if (one.id == self_)
        times_.push_back(to_ms(wall_));
      else if (const auto found = samples_.find(one.id);
               found != samples_.end() && now_ - found->second.at <= sample_lifetime)
        times_.push_back(found->second.wall_ms == 0 ? 0
                                                    : found->second.wall_ms + to_ms(now_ - found->second.at));
    const majority needed{members.size()};
    if (!needed.reached(times_.size()))
      return std::nullopt;
    const auto reached = reached_by(needed.size(), times_);
    skew_ = reached == 0 ? 0 : static_cast<std::int64_t>(reached - to_ms(wall_));
    return reached;
  }

  /// The estimate for a command. While the clocks that have reported disagree, one slow clock may have decided it, and a
  /// timer set at that time would run early. Then this returns nothing until all members have reported, or for `patience`.
  [[nodiscard]] std::optional<std::uint64_t> stamp(std::span<const member> members, duration patience) {
    const auto reached = estimate(members);
    if (!reached || times_.size() == members.size() || std::ranges::max(times_) - *reached <= agreement_ms) {
      disputed_since_.reset();
      return reached;
    }
    if (!disputed_since_ || now_ - disputed_at_ > sample_lifetime)
      disputed_since_ = now_;
    disputed_at_ = now_;
    return now_ - *disputed_since_ >= patience ? reached : std::nullopt;
  }

  /// The estimate, or else this node's clock corrected by the last one. It must not enter the state.
  [[nodiscard]] std::uint64_t guess(std::span<const member> members) {
    const auto known = estimate(members).value_or(0);
    return known != 0 ? known : to_ms(wall_) + static_cast<std::uint64_t>(skew_);
  }

  [[nodiscard]] static std::uint64_t to_ms(duration time) {
    return static_cast<std::uint64_t>(std::max(time, duration{0}) / std::chrono::milliseconds{1});
  }

private:
  static constexpr std::uint64_t agreement_ms = 1'000;

  struct sample {
    std::uint64_t wall_ms = 0;
    time_point at{};
  };

  node_id self_;
  time_point now_{};
  duration wall_{};
  std::int64_t skew_ = 0;  ///< in ms: the last estimate minus this node's clock
  std::optional<time_point> disputed_since_;
  time_point disputed_at_{};  ///< the last time
  std::map<node_id, sample> samples_;
  std::vector<std::uint64_t> times_;  ///< kept for its capacity
};

}  // namespace quorate
