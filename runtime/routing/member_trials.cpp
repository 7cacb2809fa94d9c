// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/routing/member_trials.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// A member is much quicker if it needs half of the time that remains without this.
constexpr duration trial_margin = std::chrono::milliseconds{8};
/// Trials are spread out, or they could all fall between two pauses of a member.
constexpr duration trial_spacing = std::chrono::milliseconds{40};
constexpr duration trial_rest = std::chrono::seconds{2};
constexpr duration trial_unanswered = std::chrono::hours{1};
constexpr duration usual_averaged_over = std::chrono::milliseconds{400};
constexpr int slow_calls_before_trials = 3;
constexpr int wins_to_leave = 4;
constexpr int wins_to_return = 16;

}  // namespace

bool member_trials::wins(node_id node, duration took) const {
  return node == home_ ? took <= usual_ * 3 / 2 + trial_margin / 4 : 2 * took + trial_margin < usual_;
}

bool member_trials::next_turn(node_id home, time_point now) {
  if (std::exchange(home_, home) != home)
    move_to(home);
  ++turns_;
  return now - tried_ >= trial_spacing && (away_ != node_id{} || slow_calls_ >= slow_calls_before_trials);
}

bool member_trials::begin_trial(node_id node, duration network, time_point now) {
  if (node == current(home_) || (node != home_ && (slow_at_ <= tried_ || !wins(node, network))))
    return false;
  auto& c = candidates_[node];
  if (!wins(node, c.took) && (turns_ - c.turn < turns_between_trials || now - c.tried < trial_rest))
    return false;
  c = {trial_unanswered, now, turns_, c.wins};
  tried_ = now;
  return true;
}

void member_trials::record(node_id node, time_point sent, time_point now) {
  const auto took = now - sent;
  if (node == current(home_)) {
    const auto span = std::clamp(now - std::exchange(answered_, now), duration{}, usual_averaged_over / 4);
    usual_ += std::chrono::duration_cast<duration>((took - usual_) * (1.0 * span / usual_averaged_over));
    if (usual_ <= trial_margin) {
      slow_calls_ = 0;
      std::erase_if(candidates_, [&](const auto& c) { return c.first != home_ && c.second.wins > 0; });
    } else if (2 * took > usual_ && sent >= slow_at_) {
      slow_calls_ = std::min(slow_calls_ + 1, slow_calls_before_trials);
      slow_at_ = now;
    }
    return;
  }
  auto& c = candidates_[node];
  if (sent != c.tried || c.took != trial_unanswered)
    return;
  c.took = took;
  c.wins = wins(node, took) ? c.wins + 1 : 0;
  if (c.wins < (node == home_ ? wins_to_return : wins_to_leave))
    return;
  candidates_[current(home_)] = {usual_, now, turns_};
  move_to(node);
  usual_ = took;
}

void member_trials::move_to(node_id node) {
  away_ = node == home_ ? node_id{} : node;
  candidates_.erase(node);
  usual_ = {};
  slow_calls_ = 0;
}

}  // namespace quorate
