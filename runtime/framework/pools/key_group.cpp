// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/pools/key_group.hpp"

#include "actors/ensure.hpp"
#include "runtime/framework/effects/singleton_leases.hpp"
#include "runtime/framework/pools/node_pace.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

/// Then the token is raised, so that they can be forgotten.
constexpr std::size_t ended_keys_max = 1'024;

failure failed_start(std::string_view pool, const std::string& why) {
  return {errc::no_instance,
          "the new instance of " + quoted(pool) + " for this key " + why + "; the call was not executed"};
}

}  // namespace

// --- keys ----------------------------------------------------------------------------------------

std::uint32_t key_group::find_or_add(std::string_view key) {
  if (const auto found = by_key_.find(key); found != by_key_.end())
    return found->second;
  if (unused_.empty()) {
    unused_.push_back(static_cast<std::uint32_t>(entries_.size()));
    entries_.emplace_back();
  }
  const auto index = unused_.back();
  unused_.pop_back();
  entries_[index] = {std::string{key}, phase::absent};
  by_key_.emplace(entries_[index].key, index);
  return index;
}

key_group::entry* key_group::current(instance_id instance) {
  auto& one = entries_.at(instance.index);
  return one.state > phase::absent && one.serial == instance.serial ? &one : nullptr;
}

void key_group::set_phase(std::uint32_t index, phase next, time_point alarm) {
  auto& one = entries_[index];
  const auto before = std::exchange(one.state, next);
  counts_.running += (next == phase::running ? 1U : 0U) - (before == phase::running ? 1U : 0U);
  present_ += (next > phase::absent ? 1U : 0U) - (before > phase::absent ? 1U : 0U);
  budget_->count_ending((next == phase::exiting ? 1 : 0) - (before == phase::exiting ? 1 : 0));
  alarms_.erase({std::exchange(one.alarm, alarm), index});
  if (alarm != time_point::max())
    alarms_.emplace(alarm, index);
}

void key_group::release_seat(entry& one) {
  if (const auto seat = std::exchange(one.seat, std::nullopt))
    budget_->release(*seat);
}

void key_group::review(std::uint32_t index, time_point now) {
  auto& one = entries_[index];
  if (one.state == phase::absent && !one.calls.empty())
    start_instance(index, now);
  if (one.state == phase::running)
    deliver(index, now);
  if (!one.calls.empty() || one.state == phase::unused)
    return;
  if (one.state == phase::absent || one.state == phase::exiting)
    release_seat(one);
  else if (counts_.is_closed)
    retire(index, now);
  else if (one.state == phase::running && one.seat)
    budget_->set_idle(*one.seat, now);
  if (one.state != phase::absent)
    return;
  by_key_.erase(one.key);
  one = {};
  unused_.push_back(index);
}

// --- instances -----------------------------------------------------------------------------------

void key_group::raise_token() {
  ++token_offset_;
  ended_with_token_.clear();
}

void key_group::start_instance(std::uint32_t index, time_point now) {
  auto& one = entries_[index];
  if (ended_with_token_.contains(hash_bytes(0, one.key)))
    raise_token();
  // The next lease has new tokens.
  if (token_offset_ >= limits::partition_tokens)
    return stop(now);
  one.serial = starts_++;
  one.has_had_call = false;
  one.token_offset = token_offset_;
  set_phase(index, phase::starting, now + pool_.options.handler_timeout);
  effects_.starts.push_back({{index, one.serial}, one.token_offset, one.key});
}

void key_group::started(instance_id instance, time_point /*now*/) {
  if (const auto* one = current(instance); one == nullptr || one->state != phase::starting)
    return;
  set_phase(instance.index, phase::running);
  changed_.push_back(instance.index);
}

void key_group::retire(std::uint32_t index, time_point now) {
  auto& one = entries_[index];
  ENSURE(one.calls.empty() && (one.state == phase::running || one.state == phase::starting),
         "a busy instance is retired");
  release_seat(one);
  set_phase(index, phase::exiting, now + pool_.options.drain);
  effects_.endings.push_back({{index, one.serial}});
}

void key_group::vacate(std::uint32_t index, const std::string& why) {
  auto& one = entries_[index];
  // Another start would probably fail too, so the caller decides about that.
  const auto was_starting = is_starting(one);
  for (auto left = was_starting ? one.calls.size() : one.open; left > 0; --left) {
    effects_.fail(one.calls.front(),
                  was_starting ? failed_start(pool_.name, why) : interrupted_call(pool_.name, why));
    remove_call(one.calls.front());
  }
  if (one.token_offset == token_offset_)
    ended_with_token_.insert(hash_bytes(0, one.key));
  if (ended_with_token_.size() >= ended_keys_max)
    raise_token();
  set_phase(index, phase::absent);
  if (one.calls.empty())
    release_seat(one);
  changed_.push_back(index);
}

void key_group::kill(std::uint32_t index, const std::string& why) {
  const instance_id instance{index, entries_[index].serial};
  killed_.insert(instance);
  budget_->count_ending(1);
  effects_.endings.push_back({instance, true});
  vacate(index, why);
}

void key_group::count_failure(const std::string& why) {
  ++counts_.failures;
  ++budget_->failures_in_a_row;
  counts_.last_failure = printable(why.substr(0, failure_text_bytes_max));
}

void key_group::exited(instance_id instance, const std::string& why, const std::string& detail,
                       time_point /*now*/) {
  const auto* one = current(instance);
  if (one == nullptr) {
    ENSURE(killed_.erase(instance) == 1, "an instance has exited twice");
    return budget_->count_ending(-1);
  }
  // An instance may end itself once it has responded.
  if (is_starting(*one) || (one->state == phase::running && (one->open > 0 || !detail.empty())))
    count_failure(detail.empty() ? why : why + ": " + detail);
  vacate(instance.index, why);
}

// --- calls ---------------------------------------------------------------------------------------

void key_group::add(const arrival& call, time_point now) {
  if (counts_.is_closed)
    return effects_.results.push_back({call.call, call_fate::refused});
  const auto index = find_or_add(call.key);
  changed_.push_back(index);
  auto& one = entries_[index];
  if (one.calls.size() - one.open >= limits::key_queue_calls_max)
    return effects_.fail(call.call,
                         {errc::overloaded, std::to_string(limits::key_queue_calls_max) +
                                                " calls wait for the instance of " + quoted(pool_.name) +
                                                " for this key; the call was not executed"});
  if (!one.seat)
    one.seat = budget_->take(call.user, *this, index, now);
  if (!one.seat)
    return effects_.fail(call.call, budget_->refusal());
  key_budget::set_busy(*one.seat);
  one.calls.push_back(call.call);
  calls_.emplace_hint(calls_.end(), call.call, known_call{index, false, now, call.deadline});
  check_at_ = std::min(check_at_, call.deadline);
}

void key_group::remove_call(std::uint64_t call) {
  const auto known = calls_.extract(call);
  ENSURE(known, "a call is removed twice");
  auto& one = entries_[known.mapped().index];
  one.open -= known.mapped().is_open ? 1 : 0;
  one.calls.erase(std::ranges::lower_bound(one.calls, call));
  changed_.push_back(known.mapped().index);
}

void key_group::cancel(std::uint64_t call) {
  if (const auto found = calls_.find(call); found == calls_.end() || found->second.is_open)
    return;
  effects_.fail(call, cancelled_call());
  remove_call(call);
}

void key_group::deliver(std::uint32_t index, time_point now) {
  auto& one = entries_[index];
  while (one.open < std::min<std::size_t>(one.calls.size(), pool_.options.concurrency)) {
    const auto id = one.calls[one.open];
    auto& call = calls_.at(id);
    if (now >= call.deadline || is_too_late(now - call.since, call.deadline - now, one.handler_time)) {
      effects_.fail(id, {errc::overloaded, too_late_text(pool_.name)});
      remove_call(id);
      continue;
    }
    ++one.open;
    one.has_had_call = true;
    call.is_open = true;
    call.since = now;
    check_at_ = std::min<time_point>(check_at_, now + pool_.options.handler_timeout);
    effects_.deliveries.push_back({{index, one.serial}, id});
  }
}

void key_group::finished(std::uint64_t call, errc code, payload body, time_point now) {
  check_end(now);
  const auto found = calls_.find(call);
  if (found == calls_.end() || !found->second.is_open)
    return;
  auto& one = entries_[found->second.index];
  if (code == errc::ok || code == errc::precondition_failed) {
    budget_->failures_in_a_row = 0;
    one.handler_time = recent_average(one.handler_time, now - found->second.since);
  }
  effects_.results.push_back({call, call_fate::finished, code, std::move(body)});
  remove_call(call);
  // A new key of the same turn may need its seat.
  if (one.calls.empty() && one.seat)
    budget_->set_idle(*one.seat, now);
}

void key_group::check_call_times(time_point now) {
  std::vector<std::uint64_t> late;
  auto next = time_point::max();
  for (const auto& [id, call] : calls_) {
    const time_point at = call.is_open ? call.since + pool_.options.handler_timeout : call.deadline;
    if (at <= now)
      late.push_back(id);
    else
      next = std::min(next, at);
  }
  check_at_ = std::max(next, now + deadline_resolution);
  for (const auto id : late) {
    const auto found = calls_.find(id);
    if (found == calls_.end())
      continue;
    if (const auto index = found->second.index; found->second.is_open) {
      const std::string why = "did not respond within handler-timeout";
      kill(index, why);
      count_failure(why);
    } else {
      effects_.fail(id, expired_call(pool_.name, entries_[index].state == phase::running));
      remove_call(id);
    }
  }
}

// --- the end of the term -------------------------------------------------------------------------

void key_group::refuse_queued() {
  for (auto next = calls_.begin(); next != calls_.end();)
    if (const auto [id, call] = *next++; !call.is_open) {
      effects_.results.push_back({id, call_fate::refused});
      remove_call(id);
    }
}

void key_group::stop(time_point now) {
  if (std::exchange(counts_.is_closed, true))
    return;
  drained_by_ = now + pool_.options.drain;
  refuse_queued();
  for (std::uint32_t index = 0; index < entries_.size(); ++index)
    changed_.push_back(index);
}

void key_group::check_end(time_point now) {
  if (now < valid_until_ && now < drained_by_)
    return;
  const std::string why = now >= valid_until_ ? "has lost its lease" : "was stopped at the end of its drain";
  stop(now);
  valid_until_ = drained_by_ = time_point::max();
  for (std::uint32_t index = 0; index < entries_.size(); ++index)
    if (entries_[index].state > phase::absent)
      kill(index, why);
}

key_group::effects key_group::take(time_point now) {
  check_end(now);
  if (now >= check_at_)
    check_call_times(now);
  while (!alarms_.empty() && alarms_.begin()->first <= now) {
    const auto index = alarms_.begin()->second;
    if (entries_[index].state == phase::starting)
      count_failure("did not start within handler-timeout");
    kill(index, "did not start within handler-timeout");
  }
  // NOLINTNEXTLINE(modernize-loop-convert): a review may add to the list
  for (std::size_t next = 0; next < changed_.size(); ++next)
    review(changed_[next], now);
  changed_.clear();
  counts_.killed = static_cast<std::uint32_t>(killed_.size());
  counts_.failures_in_a_row = budget_->failures_in_a_row;
  counts_.is_stuck = budget_->is_stuck();
  counts_.has_given_up = counts_.is_closed && present_ == 0;
  counts_.has_ended = counts_.has_given_up && killed_.empty();
  return std::exchange(effects_, {});
}

time_point key_group::due() const {
  return std::min({valid_until_, drained_by_, calls_.empty() ? time_point::max() : check_at_,
                   alarms_.empty() ? time_point::max() : alarms_.begin()->first});
}

void key_group::verify() const {
  std::size_t calls = 0;
  std::uint32_t running = 0;
  for (const auto& one : entries_) {
    calls += one.calls.size();
    running += one.state == phase::running ? 1 : 0;
    ENSURE(one.open <= (one.state == phase::running ? pool_.options.concurrency : 0),
           "an instance has more calls than it may");
    ENSURE(one.seat.has_value() ==
               (!one.calls.empty() || one.state == phase::starting || one.state == phase::running),
           "a key has no seat, or one that it does not need");
  }
  ENSURE(calls == calls_.size() && running == counts_.running &&
             by_key_.size() + unused_.size() == entries_.size(),
         "the keys of " + pool_.name + " are miscounted");
}

}  // namespace quorate
