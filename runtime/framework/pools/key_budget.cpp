// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/pools/key_budget.hpp"

#include "actors/ensure.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// Instances whose idle times end closer together share a scan of the users.
constexpr duration idle_resolution = std::chrono::milliseconds{20};
/// So that a burst of evictions passes, however small `keys_max` is.
constexpr std::ptrdiff_t ending_instances_min = 64;

}  // namespace

bool key_budget::is_stuck() const {
  return ending_ >= std::max<std::ptrdiff_t>(pool_.options.keys_max, ending_instances_min);
}

const key_budget::occupant* key_budget::victim_for(std::string_view user) const {
  const auto own = users_.find(user);
  const auto* fullest = own != users_.end() ? &own->second : nullptr;
  auto most = fullest != nullptr ? fullest->size() : 0;
  for (const auto& [name, seats] : users_)
    if (seats.size() > most && !seats.idle.empty()) {
      fullest = &seats;
      most = seats.size();
    }
  return fullest != nullptr && !fullest->idle.empty() ? &fullest->idle.front() : nullptr;
}

std::optional<key_budget::seat> key_budget::take(std::string_view user, holder& group, std::uint32_t index,
                                                 time_point now) {
  if (is_stuck())
    return std::nullopt;
  if (seats_ >= pool_.options.keys_max) {
    const auto* victim = victim_for(user);
    if (victim == nullptr)
      return std::nullopt;
    victim->group->retire(victim->index, now);
  }
  ENSURE(seats_ < pool_.options.keys_max, "an evicted instance has kept its seat");
  ++seats_;
  auto found = users_.find(user);
  if (found == users_.end())
    found = users_.try_emplace(std::string{user}).first;
  auto& busy = found->second.busy;
  return seat{found, busy.insert(busy.end(), {&group, index})};
}

void key_budget::release(const seat& taken) {
  auto& seats = taken.user->second;
  (taken.place->idle_since ? seats.idle : seats.busy).erase(taken.place);
  --seats_;
  if (seats.size() == 0)
    users_.erase(taken.user);
}

void key_budget::set_busy(const seat& taken) {
  if (auto& seats = taken.user->second; std::exchange(taken.place->idle_since, std::nullopt))
    seats.busy.splice(seats.busy.end(), seats.idle, taken.place);
}

void key_budget::set_idle(const seat& taken, time_point now) {
  if (taken.place->idle_since)
    return;
  taken.place->idle_since = now;
  auto& seats = taken.user->second;
  seats.idle.splice(seats.idle.end(), seats.busy, taken.place);
  due_ = std::min<time_point>(due_, now + pool_.options.idle);
}

void key_budget::retire_idle(time_point now) {
  if (now < due_)
    return;
  auto next = time_point::max();
  std::vector<occupant> expired;
  for (const auto& [name, seats] : users_)
    for (const auto& one : seats.idle) {
      const time_point ends_at = one.idle_since.value_or(now) + pool_.options.idle;
      if (ends_at > now) {
        next = std::min(next, ends_at);
        break;
      }
      expired.push_back(one);
    }
  due_ = std::max(next, now + idle_resolution);
  for (const auto& one : expired)
    one.group->retire(one.index, now);
}

failure key_budget::refusal() const {
  const auto why = is_stuck() ? " that were told to end are still running on this key's node"
                              : " on this key's node have reached keys-max, and this user can evict none";
  return {errc::overloaded, "the instances of " + quoted(pool_.name) + why + "; the call was not executed"};
}

}  // namespace quorate
