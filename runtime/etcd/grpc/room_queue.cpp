// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/grpc/room_queue.hpp"

#include "actors/ensure.hpp"

namespace quorate {

room_queue::ticket room_queue::add(const buffer_account& account, std::size_t bytes, clock::time_point now,
                                   std::function<void()> grant) {
  auto& waiting = lines_.try_emplace(&account, line{{}, now}).first->second;
  waiting.waiters.emplace(++last_ticket_, waiter{bytes, std::move(grant)});
  return last_ticket_;
}

void room_queue::remove(const buffer_account& account, ticket request) {
  const auto found = lines_.find(&account);
  const auto was_waiting = found != lines_.end() && found->second.waiters.erase(request) == 1;
  ENSURE(was_waiting, "a request for room is withdrawn twice");
  if (found->second.waiters.empty())
    lines_.erase(found);
}

void room_queue::serve(clock::time_point now) {
  auto next = lines_.upper_bound(last_served_);
  for (std::size_t passed = 0; passed < lines_.size();) {
    const auto current = next == lines_.end() ? lines_.begin() : next;
    next = std::next(current);
    auto& waiters = current->second.waiters;
    if (!current->first->can_reserve(waiters.begin()->second.bytes)) {
      ++passed;
      continue;
    }
    passed = 0;
    last_served_ = current->first;
    current->second.moved_at = now;
    const auto granted = waiters.extract(waiters.begin());
    if (waiters.empty())
      lines_.erase(current);
    granted.mapped().grant();
  }
}

bool room_queue::is_blocked_since(clock::time_point time) const {
  return std::ranges::any_of(lines_, [time](const auto& entry) {
    return entry.second.moved_at <= time &&
           entry.first->fits_connection(entry.second.waiters.begin()->second.bytes);
  });
}

}  // namespace quorate
