// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/handles/job_attempts.hpp"

#include "runtime/framework/handles/handle_operation.hpp"

#include <algorithm>

namespace quorate {

bool job_attempts::is_suspect(const job& next) const {
  return next.was_interrupted && next.attempts + (next.at == stage::open ? 0 : 1) == attempts_max_;
}

bool job_attempts::runs_suspect() const {
  return std::ranges::any_of(lanes_, [&](const event_lane& one) {
    return one.epoch != 0 && std::ranges::any_of(one.window.running(), [&](const auto& other) {
             return other.second->at != stage::due && is_suspect(*other.second);
           });
  });
}

std::optional<job_attempts::instant> job_attempts::prepare(job& next, instant now) const {
  // A job that must run alone looks for its turn this often.
  constexpr duration suspect_pause = std::chrono::milliseconds{200};
  if (next.at == stage::due && now < next.retry_at)
    return next.retry_at;
  if (next.at == stage::due && is_suspect(next) && runs_suspect())
    return now + suspect_pause;
  if (next.at == stage::due)
    next.at = attempts_max_ == 0 ? stage::stored : stage::announced;
  if (next.at != stage::stored)
    return instant::max();
  return std::nullopt;
}

std::uint64_t job_attempts::open(event_lane& one, job& next, instant now) {
  next.at = stage::open;
  ++next.attempts;
  ++one.calls;
  const auto number = ++calls_sent_;
  calls_.emplace(number, call{&one, one.round, next.position, now + handler_timeout_, now});
  return number;
}

job_attempts::job* job_attempts::close_call(std::uint64_t number) {
  const auto closed = calls_.extract(number).mapped();
  auto& one = *closed.of;
  --one.calls;
  if (closed.round != one.round) {
    --one.stale_calls;
    return nullptr;
  }
  const auto found = one.window.running().find(closed.position);
  return found == one.window.running().end() ? nullptr : found->second;
}

event_lane* job_attempts::finish(std::uint64_t number, const caf::error& error, bool counts, instant now) {
  // Later requests may have waited for this one in the receiver's mailbox.
  for (auto later = calls_.upper_bound(number); later != calls_.end(); ++later)
    if (now < later->second.deadline)
      later->second.deadline = now + handler_timeout_;
  if (!calls_.contains(number))
    return nullptr;
  auto& one = *calls_.at(number).of;
  if (auto* ended = close_call(number); ended != nullptr && error) {
    ended->gives_up_at = std::min(ended->gives_up_at, now + handler_timeout_);
    one.gives_way = one.gives_way || (now >= ended->gives_up_at && attempts_max_ == 0);
    if (counts)
      one.window.fail(*ended, error_text(error), now);
    else
      one.window.postpone(*ended, now);
  } else if (ended != nullptr) {
    one.window.finish(*ended);
  }
  return &one;
}

job_attempts::instant job_attempts::check_deadlines(event_lane& one, instant now) {
  auto earliest = instant::max();
  for (auto next = calls_.begin(); next != calls_.end();) {
    const auto [number, pending] = *next++;
    if (pending.of != &one)
      continue;
    if (now < pending.deadline || attempts_max_ == 0) {
      earliest = std::min(earliest, pending.deadline);
    } else if (auto* overdue = close_call(number)) {
      one.window.fail(*overdue, "the worker did not respond within its handler_timeout", now);
      one.gives_way = true;
    }
  }
  return earliest;
}

job_attempts::instant job_attempts::long_call_at(const event_lane& one) const {
  constexpr duration long_call_min = std::chrono::seconds{1};
  const auto oldest = std::ranges::find_if(calls_, [&](const auto& open) { return open.second.of == &one; });
  return oldest == calls_.end() ? instant::max() : oldest->second.began + long_call_min;
}

void job_attempts::withdraw_all() {
  while (!calls_.empty()) {
    auto& window = calls_.begin()->second.of->window;
    if (auto* unfinished = close_call(calls_.begin()->first))
      window.withdraw(*unfinished);
  }
}

}  // namespace quorate
