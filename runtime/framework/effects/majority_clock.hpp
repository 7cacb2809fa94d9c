// SPDX-License-Identifier: BSD-3-Clause
// Estimates the latest calendar time that a majority of a group's members has reached.
#pragma once

#include "actors/members.hpp"
#include "actors/messages.pb.h"
#include "protocols/quorum.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <span>

namespace quorate {

/// A peer's report may have waited for any time, so it counts only if it agrees with this node's clock. Otherwise the peer is
/// asked: it reads its clock between the question and the answer, which tells a late report from a different clock.
/// Invariants: if the clocks are right, an estimate is not behind this node's. It is not ahead of the clocks of a majority,
/// as they were in the last `sample_lifetime`, by more than `tolerance_ms` and a round trip.
class majority_clock {
public:
  static constexpr duration sample_lifetime = std::chrono::seconds{3};  ///< members report once a second

  explicit majority_clock(node_id self) : self_(self) {}

  /// Reads this node's clocks. Call it before the other functions. `now` is monotonic.
  void set_own(time_point now, duration wall) {
    // If this clock was set, or the machine was suspended, the same may be true of the others.
    if (std::chrono::abs(wall - now - (wall_ - now_)) > std::chrono::milliseconds{tolerance_ms}) {
      samples_.clear();
      skew_ = {};
    }
    now_ = now;
    wall_ = wall;
  }

  /// A value for Applied::question, which the peer returns as `answer`.
  [[nodiscard]] std::uint64_t question() const { return question_tag | to_ms(wall_); }

  /// Takes a peer's report. Returns whether to send it a question.
  [[nodiscard]] bool heard(node_id peer, const wire::Applied& report) {
    std::erase_if(samples_, [&](const auto& one) {
      return one.first != peer && now_ - one.second.heard_at > peer_lifetime;
    });
    auto& known = samples_[peer];
    known.heard_at = now_;
    const auto own = to_ms(wall_);
    const auto theirs = report.wall_ms();
    const auto asked = report.answer() ^ question_tag;  // above any time unless it answers `question`
    const auto agrees = std::max(own, theirs) - std::min(own, theirs) <= tolerance_ms;
    if (theirs == 0 || agrees || (asked <= own && known.accepts_answer(asked, own))) {
      const auto is_behind = !agrees && theirs + tolerance_ms < asked;
      known.has_clock = theirs != 0;
      known.ahead_ms = static_cast<std::int64_t>((is_behind ? theirs : std::max(theirs, own)) - own);
      known.valid_until = now_ + sample_lifetime;
      if (agrees)
        known.slow_since_ms.reset();
      return false;
    }
    // Otherwise two nodes could ask each other for ever.
    if (report.question() != 0 || report.answer() != 0 || now_ < known.ask_at)
      return false;
    known.ask_at = now_ + sample_lifetime / 4;
    return true;
  }

  /// In milliseconds since 1970. Nothing without recent reports from a majority; 0 if too few of these have a clock.
  [[nodiscard]] std::optional<std::uint64_t> estimate(std::span<const member> members) {
    times_.clear();
    for (const auto& one : members)
      if (one.id == self_)
        times_.push_back(to_ms(wall_));
      else if (const auto found = samples_.find(one.id);
               found != samples_.end() && now_ <= found->second.valid_until)
        times_.push_back(
            found->second.has_clock ? to_ms(wall_) + static_cast<std::uint64_t>(found->second.ahead_ms) : 0);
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
  static constexpr std::uint64_t agreement_ms = 1'000;  ///< among all clocks; see `stamp`
  static constexpr std::uint64_t slow_answer_ms = 1'000;
  static constexpr std::uint64_t tolerance_ms = 250;  ///< within which a report agrees with this clock
  static constexpr std::uint64_t question_tag = std::uint64_t{0xfffe} << 48;
  static constexpr duration peer_lifetime = std::chrono::minutes{1};

  struct sample {
    bool has_clock = false;     ///< a program without actors reports none
    std::int64_t ahead_ms = 0;  ///< of this node's clock
    time_point valid_until = time_point::min();
    time_point heard_at{};
    time_point ask_at = time_point::min();
    std::optional<std::uint64_t> slow_since_ms;  ///< the arrival of the first in a series of slow answers

    /// A slow answer says little, so it counts only once a second attempt has been slow too.
    [[nodiscard]] bool accepts_answer(std::uint64_t asked_ms, std::uint64_t now_ms) {
      slow_since_ms =
          now_ms - asked_ms > slow_answer_ms ? std::optional{slow_since_ms.value_or(now_ms)} : std::nullopt;
      return asked_ms >= slow_since_ms.value_or(0);
    }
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
