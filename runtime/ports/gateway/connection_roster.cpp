// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/gateway/connection_roster.hpp"

#include <algorithm>

namespace quorate {

connection_roster::seat::seat(connection_roster& roster, std::function<void()> evict, time_point now)
    : roster_(roster), evict_(std::move(evict)), opened_(now),
      place_(roster.newcomers_.insert(roster.newcomers_.end(), this)) {}

void connection_roster::seat::set_bytes(std::size_t bytes) {
  if (state_ != state::newcomer && state_ != state::anonymous)
    return;
  ENSURE(roster_.unproven_bytes_ >= bytes_, "a connection holds more than all connections together");
  roster_.unproven_bytes_ = roster_.unproven_bytes_ - bytes_ + bytes;
  bytes_ = bytes;
}

void connection_roster::seat::mark_anonymous() {
  if (state_ != state::newcomer)
    return;
  roster_.anonymous_.splice(roster_.anonymous_.end(), roster_.newcomers_, place_);
  state_ = state::anonymous;
}

bool connection_roster::seat::prove(std::string_view user) {
  if (state_ == state::proven || state_ == state::left)
    return true;
  auto share = roster_.shares_.take(user);
  if (!share)
    return false;
  leave();
  share_ = std::move(*share);
  state_ = state::proven;
  roster_.waiting_since_.reset();
  roster_.excess_evictions_ -= roster_.excess_evictions_ > 0 ? 1 : 0;
  return true;
}

void connection_roster::seat::leave() {
  set_bytes(0);
  if (state_ == state::newcomer || state_ == state::anonymous)
    (state_ == state::newcomer ? roster_.newcomers_ : roster_.anonymous_).erase(place_);
  share_ = {};
  state_ = state::left;
}

connection_roster::room connection_roster::make_room(time_point now) {
  const auto is_full = [this] {
    return is_over_budget() || shares_.used() + unproven() >= shares_.capacity();
  };
  // Room that `trim` has just made does not end a stall.
  if (unproven() == 0 || (!is_full() && now - evicted_at_ >= stall))
    waiting_since_.reset();
  else if (is_full() && !waiting_since_)
    waiting_since_ = now;
  while (is_full())
    if (!evict_one(now))
      return unproven() > 0 ? room::later : room::none;
  return room::free;
}

void connection_roster::trim(time_point now) {
  while (is_over_budget()) {
    const auto is_urgent = unproven_bytes_ - unproven_bytes_max_ > unproven_bytes_max_ / 4;
    if (!evict_one(now, is_urgent))
      return;
  }
}

connection_roster::seat* connection_roster::next_victim(time_point now, bool is_urgent) const {
  const auto& from = anonymous_.empty() ? newcomers_ : anonymous_;
  if (from.empty())
    return nullptr;
  const auto age = now - from.front()->opened_;
  const auto is_flood = excess_evictions_ >= flood_evictions && now - evicted_at_ < flood_memory;
  const auto is_pressed = is_flood || (waiting_since_ && now - *waiting_since_ >= stall);
  const auto is_due = anonymous_.empty() ? is_pressed && age >= grace : is_pressed || age >= old_age;
  return is_urgent || is_due ? from.front() : nullptr;
}

bool connection_roster::evict_one(time_point now, bool is_urgent) {
  auto* const chosen = next_victim(now, is_urgent);
  if (chosen == nullptr)
    return false;
  auto& victim = *chosen;
  if (now - std::exchange(evicted_at_, now) >= flood_memory)
    excess_evictions_ = 0;
  excess_evictions_ = std::min(excess_evictions_ + 1, 4 * flood_evictions);
  const auto close = std::move(victim.evict_);  // closing may destroy the seat
  victim.leave();
  ++evicted_;
  close();
  return true;
}

}  // namespace quorate
