// SPDX-License-Identifier: BSD-3-Clause
#include "protocols/mencius/lane_watch.hpp"

#include "actors/ensure.hpp"
#include "protocols/quorum.hpp"

#include <algorithm>
#include <utility>

namespace quorate::mencius {

namespace {

/// A short message waits on a busy link for the two pieces of a long one that the transport keeps in flight.
constexpr std::int64_t bytes_ahead_of_short_message = 64 * 1024;
/// A revocation takes four short messages in a row, and a live owner needs no more to move its lane.
constexpr std::int64_t short_messages_per_move = 4;

}  // namespace

lane_watch::lane_watch(lanes all, node_id self, duration shortest, timer_policy timers)
    : lanes_(std::move(all)), self_(lanes_.of(self)), others_needed_(majority{lanes_.size()}.size() - 1),
      shortest_(shortest), timers_(timers), round_(timers.first_round()), by_lane_(lanes_.size()),
      trips_(lanes_.size()) {}

void lane_watch::start(time_point now) {
  // Everybody gets a chance to be heard.
  for (auto& s : by_lane_)
    s.heard = now;
  majority_heard_ = started_ = now;
}

time_point lane_watch::heard_by_majority() {
  others_heard_.clear();
  for (lane l = 0; l < by_lane_.size(); ++l)
    if (l != self_)
      others_heard_.push_back(by_lane_[l].heard);
  return reached_by(others_needed_, others_heard_);
}

duration lane_watch::heard(node_id from, time_point now) {
  const auto l = lanes_.of(from);
  by_lane_[l].heard = now;
  if (l == self_ || others_needed_ == 0)
    return {};
  const auto cut_off = std::exchange(majority_heard_, heard_by_majority());
  // While this member stood still itself it could hear nobody: note_local_pause() has seen to that.
  const auto time = majority_heard_ - cut_off - std::exchange(absent_, {});
  if (time <= patience())
    return {};
  for (auto& s : by_lane_) {
    if (s.revoke_at)
      s.revoke_at = std::max(*s.revoke_at, now + patience());
    // This member was deaf, and not they dead: those who have not spoken since get the time to. In the quiet all speak as seldom.
    if (time > std::max(patience(), quiet_max))
      s.heard = std::max(s.heard, std::min(now, now - silent_after + patience()));
  }
  return time;
}

void lane_watch::refused(lane l, time_point now) {
  auto& s = by_lane_[l];
  s.moved = now;
  if (s.revoke_at)
    s.revoke_at = std::max(*s.revoke_at, now + timeout(l, now));
}

void lane_watch::note_local_pause(duration time, time_point now) {
  absent_ += time;
  // A round passes through the event loop several times, and under overload there may be none to measure.
  if (timers_.is_shard() && 2 * time > round_)
    took(2 * time);
  for (auto& s : by_lane_) {
    s.heard = std::min(now, s.heard + time);
    if (s.revoke_at && !std::exchange(s.spared, true))
      s.revoke_at = std::max(*s.revoke_at, now + shortest_ / 2);
  }
}

void lane_watch::note_transfer(std::size_t bytes, duration time, time_point now) {
  ENSURE(bytes > 0, "mencius: a long batch has no bytes");
  const auto per_message = time * bytes_ahead_of_short_message / static_cast<std::int64_t>(bytes);
  queueing_ = std::min(short_messages_per_move * per_message, silent_after);
  queueing_until_ = now + retry_max;
}

bool lane_watch::silent(lane l, time_point now) const {
  return l != self_ && now - std::max(by_lane_[l].heard, by_lane_[l].moved) > silent_after + trips_.to(l);
}

duration lane_watch::quorum_round_trip(time_point now) const {
  return trips_.to_majority([&](lane l) { return !silent(l, now); });
}

duration lane_watch::network_wait(lane l) const {
  return std::max(trips_.to(l), trips_.to_majority([l](lane other) { return other != l; }));
}

duration lane_watch::timeout(lane l, time_point now) const {
  const auto place = rank(l, now);
  // Members begin an epoch at different times, and miss what was sent before.
  const auto starting = now - started_ < patience();
  if (!wide_ || place > 0 || l == self_ || starting)
    return patience() * (1 + place);
  return local_patience() + network_wait(l);
}

std::uint32_t lane_watch::rank(lane l, time_point now) const {
  const auto n = static_cast<lane>(lanes_.size());
  std::uint32_t result = 0;
  for (lane k = 1; k < n; ++k) {
    const auto next = (l + k) % n;
    if (next == self_)
      return result;
    if (!silent(next, now))
      ++result;
  }
  return result;  // the owner itself comes last
}

lane_watch::turn lane_watch::due(lane l, slot front, slot need, bool at_once, time_point now, prng& random,
                                 bool is_sending) {
  auto& s = by_lane_[l];
  if (front >= need) {
    s.front.reset();
    s.revoke_at.reset();
    return turn::no;
  }
  if (s.front != front) {
    s.front = front;
    s.spared = false;
    s.attempts = 0;
    s.revoke_at = at_once ? now : now + timeout(l, now);
  }
  const auto postponed_by = is_sending ? retry_max : now < queueing_until_ ? queueing_ : duration{0};
  if (now < *s.revoke_at + (at_once || silent(l, now) ? duration{0} : postponed_by))
    return turn::no;
  // A member that orders nothing hears of each lane a little later than it happens, and of one sooner than of the other: up to a quarter of the
  // patience. So a lane may have been in the way for all of it although everybody went silent only since.
  const auto base = wide_ ? local_patience() + network_wait(l) : patience();
  if (!hears_majority(at_once ? std::max(patience(), quiet_max) : base * 3 / 4, now))
    return turn::listen;
  // Again only where this one fails; the random part ends duels.
  const auto backoff = std::min(base / 2 * (std::int64_t{1} << std::min(s.attempts, 8U)), retry_max);
  // An attempt takes two round trips.
  const auto shortest = std::max(backoff, 3 * network_wait(l));
  ++s.attempts;
  const auto wait = static_cast<std::uint64_t>(shortest.count());
  s.revoke_at = now + duration{static_cast<std::int64_t>(random.between(wait, wait * 2))};
  return turn::yes;
}

std::optional<time_point> lane_watch::next_due() const {
  std::optional<time_point> result;
  for (const auto& s : by_lane_)
    if (s.revoke_at)
      result = result ? std::min(*result, *s.revoke_at) : *s.revoke_at;
  return result;
}

}  // namespace quorate::mencius
