// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/pools/instance_group.hpp"

#include "actors/ensure.hpp"
#include "actors/wording.hpp"
#include "runtime/framework/effects/singleton_leases.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

constexpr duration restart_pause_min = std::chrono::milliseconds{100};
constexpr duration restart_pause_max = std::chrono::seconds{10};
/// An instance that has run this long ends a series of failures, as does a response.
constexpr duration instance_sound_after = std::chrono::seconds{10};
/// After so many failures in a row, a singleton leaves its node.
constexpr std::uint32_t singleton_failures_max = 3;
/// A node whose instances are all busy returns its queue after this long, and no sooner than after four usual calls.
constexpr duration stall_time_min = std::chrono::milliseconds{250};

}  // namespace

instance_group::instance_group(const known_pool& pool, time_point valid_until, time_point now)
    : pool_(pool), valid_until_(valid_until), slots_(pool.options.instances) {
  ENSURE(pool.options.concurrency > 0 && !slots_.empty(), "the pool " + pool.name + " has no capacity");
  for (std::uint32_t index = 0; index < slots_.size(); ++index)
    set_alarm(index, now);
}

// --- slots ---------------------------------------------------------------------------------------

instance_group::slot* instance_group::current(instance_id instance) {
  auto& one = slots_.at(instance.index);
  return one.state != phase::absent && one.serial == instance.serial ? &one : nullptr;
}

void instance_group::set_alarm(std::uint32_t index, time_point at) {
  alarms_.erase({std::exchange(slots_[index].alarm, at), index});
  if (at != time_point::max())
    alarms_.emplace(at, index);
}

void instance_group::set_phase(std::uint32_t index, phase next) {
  const auto before = std::exchange(slots_[index].state, next);
  counts_.running += (next == phase::running ? 1U : 0U) - (before == phase::running ? 1U : 0U);
  present_ += (next != phase::absent ? 1U : 0U) - (before != phase::absent ? 1U : 0U);
  set_alarm(index, time_point::max());
}

void instance_group::offer(std::uint32_t index) {
  if (auto& one = slots_[index]; one.open < pool_.options.concurrency && !std::exchange(one.is_offered, true))
    offered_.push_back(index);
}

void instance_group::ring(std::uint32_t index, time_point now) {
  auto& one = slots_[index];
  set_alarm(index, time_point::max());
  if (one.state == phase::running) {
    one.failures_in_a_row = counts_.failures_in_a_row = 0;
  } else if (one.state == phase::starting) {
    const std::string why = "did not start within handler-timeout";
    kill(index, why);
    count_failure(index, why, now);
  } else if (is_singleton() && starts_ == limits::lease_tokens) {
    stop(now);
  } else if (killed_.size() > slots_.size()) {
    // Each of those is stuck in a handler, and keeps a thread.
    if (is_singleton())
      give_up(now);
    else
      set_alarm(index, now + restart_pause_min);
  } else {
    one.serial = starts_++;
    one.read = one.delivered;
    one.is_probed = false;
    one.pace = {};
    set_phase(index, phase::starting);
    set_alarm(index, now + pool_.options.handler_timeout);
    effects_.starts.push_back({{index, one.serial}, one.serial});
  }
}

void instance_group::started(instance_id instance, time_point now) {
  const auto* one = current(instance);
  if (one == nullptr || one->state != phase::starting)
    return;
  set_phase(instance.index, phase::running);
  if (one->failures_in_a_row > 0)
    set_alarm(instance.index, now + instance_sound_after);
  offer(instance.index);
}

void instance_group::vacate(std::uint32_t index, const std::string& why) {
  if (std::exchange(slots_[index].open, 0) > 0) {
    const auto error = interrupted_call(pool_.name, why);
    std::erase_if(open_, [&](const auto& call) {
      if (call.second.index == index)
        effects_.fail(call.first, error);
      return call.second.index == index;
    });
  }
  set_phase(index, phase::absent);
}

void instance_group::kill(std::uint32_t index, const std::string& why) {
  const instance_id instance{index, slots_[index].serial};
  killed_.insert(instance);
  effects_.endings.push_back({instance, true});
  vacate(index, why);
}

void instance_group::count_failure(std::uint32_t index, const std::string& why, time_point now) {
  const auto in_a_row = ++slots_[index].failures_in_a_row;
  ++counts_.failures;
  ++counts_.failures_in_a_row;
  counts_.last_failure = printable(why.substr(0, failure_text_bytes_max));
  if (is_singleton() && in_a_row >= singleton_failures_max)
    give_up(now);
  if (!counts_.is_closed)
    set_alarm(index,
              now + std::min(restart_pause_min * (1 << std::min(in_a_row - 1, 8U)), restart_pause_max));
}

void instance_group::exited(instance_id instance, const std::string& why, const std::string& detail,
                            time_point now) {
  const auto* one = current(instance);
  if (one == nullptr) {
    ENSURE(killed_.erase(instance) == 1, "an instance has exited twice");
    return;
  }
  const auto was_asked = one->state == phase::exiting;
  vacate(instance.index, why);
  if (!was_asked)
    count_failure(instance.index, detail.empty() ? why : why + ": " + detail, now);
}

// --- the end of the term -------------------------------------------------------------------------

void instance_group::ask_to_exit(std::uint32_t index) {
  auto& one = slots_[index];
  if (one.open > 0 || one.state == phase::exiting)
    return;
  set_phase(index, one.state == phase::absent ? phase::absent : phase::exiting);
  if (one.state == phase::exiting)
    effects_.endings.push_back({{index, one.serial}});
}

void instance_group::stop(time_point now) {
  if (std::exchange(counts_.is_closed, true))
    return;
  drained_by_ = now + pool_.options.drain;
  refuse_queued();
  for (std::uint32_t index = 0; index < slots_.size(); ++index)
    ask_to_exit(index);
}

void instance_group::give_up(time_point now) {
  is_giving_up_ = true;
  stop(now);
}

void instance_group::check_end(time_point now) {
  if (now < valid_until_ && now < drained_by_)
    return;
  const std::string why = now >= valid_until_ ? "has lost its lease" : "was stopped at the end of its drain";
  counts_.is_closed = true;
  valid_until_ = drained_by_ = time_point::max();
  refuse_queued();
  for (std::uint32_t index = 0; index < slots_.size(); ++index) {
    if (slots_[index].state != phase::absent)
      kill(index, why);
    set_alarm(index, time_point::max());
  }
}

// --- calls ---------------------------------------------------------------------------------------

void instance_group::add(const arrival& call, time_point now) {
  queue_.push_back({call.call, now, call.deadline});
  expire_at_ = std::min(expire_at_, call.deadline);
}

void instance_group::cancel(std::uint64_t call) {
  const auto found = std::ranges::lower_bound(queue_, call, {}, &queued_call::id);
  if (found == queue_.end() || found->id != call)
    return;
  queue_.erase(found);
  effects_.fail(call, cancelled_call());
}

void instance_group::refuse_queued() {
  for (const auto& call : queue_)
    effects_.results.push_back({call.id, call_fate::refused});
  queue_.clear();
}

void instance_group::expire_queued(time_point now) {
  expire_at_ = time_point::max();
  std::erase_if(queue_, [&](const queued_call& call) {
    if (call.deadline > now) {
      expire_at_ = std::min(expire_at_, call.deadline);
      return false;
    }
    effects_.fail(call.id, expired_call(pool_.name, counts_.running > 0));
    return true;
  });
}

void instance_group::deliver(time_point now) {
  while (!queue_.empty() && !offered_.empty()) {
    const auto call = queue_.front();
    if (is_too_late(now - call.arrived, call.deadline - now, handler_time_)) {
      effects_.fail(call.id, {errc::overloaded, too_late_text(pool_.name)});
      queue_.pop_front();
      continue;
    }
    const auto index = offered_.front();
    offered_.pop_front();
    auto& one = slots_[index];
    one.is_offered = false;
    if (one.state != phase::running)
      continue;
    if (one.delivered - one.read > one.pace.allowance()) {
      if (!std::exchange(one.is_probed, true)) {
        effects_.probes.push_back({{index, one.serial}, one.delivered});
        progressed_at_ = now;
      }
      continue;
    }
    if (one.delivered == one.read)
      one.pace.resume(now);
    ++one.open;
    progressed_at_ = now;
    last_deadline_ = open_.empty() ? call.deadline : std::max(last_deadline_, call.deadline);
    overdue_at_ = std::min(overdue_at_, now + pool_.options.handler_timeout);
    open_.emplace_hint(open_.end(), call.id, open_call{index, ++one.delivered, now});
    effects_.deliveries.push_back({{index, one.serial}, call.id});
    queue_.pop_front();
    offer(index);
  }
}

void instance_group::note_read(std::uint32_t index, std::uint64_t position, time_point now) {
  auto& one = slots_[index];
  if (position <= one.read)
    return;
  one.pace.count_result(now, {}, static_cast<std::int64_t>(position - one.read));
  one.read = position;
  one.read_at = now;
}

void instance_group::probed(const probe& sent, time_point now) {
  auto* one = current(sent.instance);
  if (one == nullptr)
    return;
  one->is_probed = false;
  note_read(sent.instance.index, sent.position, now);
  offer(sent.instance.index);
}

time_point instance_group::start_of(const open_call& call) const {
  const auto& one = slots_[call.index];
  return call.position > one.read ? std::max(call.since, one.read_at) : call.since;
}

void instance_group::finished(std::uint64_t call, errc code, payload body, time_point now) {
  check_end(now);
  const auto entry = open_.extract(call);
  if (!entry)
    return;
  effects_.results.push_back({call, call_fate::finished, code, std::move(body)});
  const auto index = entry.mapped().index;
  --slots_[index].open;
  progressed_at_ = now;
  if (code == errc::ok || code == errc::precondition_failed) {
    slots_[index].failures_in_a_row = counts_.failures_in_a_row = 0;
    handler_time_ = recent_average(handler_time_, now - start_of(entry.mapped()));
  }
  note_read(index, entry.mapped().position, now);
  if (counts_.is_closed)
    ask_to_exit(index);
  else
    offer(index);
}

void instance_group::kill_overdue(time_point now) {
  std::set<std::uint32_t> overdue;
  overdue_at_ = time_point::max();
  for (const auto& [id, call] : open_) {
    if (const auto at = start_of(call) + pool_.options.handler_timeout; at <= now)
      overdue.insert(call.index);
    else
      overdue_at_ = std::min(overdue_at_, at);
  }
  for (const auto index : overdue) {
    const std::string why = "did not respond within handler-timeout";
    kill(index, why);
    count_failure(index, why, now);
  }
}

time_point instance_group::stalls_at() const {
  if (is_singleton() || counts_.is_closed || open_.empty() || !offered_.empty())
    return time_point::max();
  return progressed_at_ + std::max(stall_time_min, 4 * handler_time_);
}

instance_group::effects instance_group::take(time_point now) {
  check_end(now);
  if (now >= overdue_at_)
    kill_overdue(now);
  while (!alarms_.empty() && alarms_.begin()->first <= now)
    ring(alarms_.begin()->second, now);
  if (now >= expire_at_)
    expire_queued(now);
  if (!counts_.is_closed)
    deliver(now);
  counts_.stall = now < stalls_at()      ? stall_kind::none
                  : now < last_deadline_ ? stall_kind::slow
                                         : stall_kind::overdue;
  // Other nodes can take a plain pool's calls.
  if (counts_.is_closed || counts_.stall != stall_kind::none || (counts_.running == 0 && !is_singleton()))
    refuse_queued();
  counts_.killed = static_cast<std::uint32_t>(killed_.size());
  counts_.has_given_up = is_giving_up_ && present_ == 0;
  counts_.has_ended = counts_.is_closed && present_ == 0 && killed_.empty();
  return std::exchange(effects_, {});
}

time_point instance_group::due() const {
  auto due = std::min({valid_until_, drained_by_, queue_.empty() ? time_point::max() : expire_at_,
                       open_.empty() ? time_point::max() : overdue_at_});
  if (!alarms_.empty())
    due = std::min(due, alarms_.begin()->first);
  if (counts_.stall != stall_kind::overdue)
    due = std::min(due, counts_.stall == stall_kind::none ? stalls_at() : last_deadline_);
  return due;
}

void instance_group::verify() const {
  std::size_t open = 0;
  std::uint32_t running = 0;
  for (const auto& one : slots_) {
    open += one.open;
    running += one.state == phase::running ? 1 : 0;
    ENSURE(one.open <= (one.state == phase::running ? pool_.options.concurrency : 0),
           "an instance has more calls than it may");
  }
  ENSURE(open == open_.size() && running == counts_.running,
         "the instances of " + pool_.name + " are miscounted");
}

}  // namespace quorate
