// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/handles/job_window.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr std::size_t window_bytes_max = std::size_t{64} << 20;
constexpr duration job_pause_min = std::chrono::milliseconds{100};
constexpr duration job_pause_max = std::chrono::seconds{10};

/// The tasks of a workflow's run may be open together.
bool is_ordered(const effect_wire::Event& event) {
  return event.from().has_key() && !event.has_task();
}

void pause_job(job_window::job& one, job_window::instant now) {
  one.retry_pause = std::clamp(2 * one.retry_pause, job_pause_min, job_pause_max);
  one.retry_at = now + one.retry_pause;
}

}  // namespace

bool job_window::has_room() const {
  return running_.size() < concurrency_ && jobs_.size() < consumer_jobs_max && bytes_ < window_bytes_max;
}

const job_window::job* job_window::to_set_aside() const {
  return !jobs_.empty() && jobs_.front().at == stage::failed ? &jobs_.front() : nullptr;
}

void job_window::reset(std::uint64_t cursor,
                       const google::protobuf::RepeatedPtrField<effect_wire::JobState>& stored) {
  running_.clear();
  jobs_.clear();
  inherited_.clear();
  bytes_ = 0;
  done_ = cursor;
  for (const auto& state : stored)
    inherited_.emplace(state.position(), state);
}

void job_window::add(effect_wire::Event event, std::uint64_t position, std::size_t bytes) {
  ENSURE(position > taken(), "an event is taken twice");
  const auto known = inherited_.extract(position);
  auto& one = jobs_.emplace_back();
  one.event = std::move(event);
  one.position = one.through = position;
  one.bytes = bytes;
  bytes_ += bytes;
  one.attempts = known ? known.mapped().attempts() : 0;
  one.was_interrupted = one.attempts > 0;
  if (known && known.mapped().finished())
    return end(one, stage::finished);
  if (attempts_max_ == 0 || one.attempts < attempts_max_)
    return try_begin(one);
  one.reason = "its worker stopped or lost the shard during the last attempt";
  end(one, stage::failed);
}

void job_window::skip(std::uint64_t position) {
  auto& last = jobs_.empty() ? done_ : jobs_.back().through;
  last = std::max(last, position);
}

void job_window::advance(std::uint64_t cursor) {
  done_ = std::max(done_, cursor);
  while (!jobs_.empty() && (jobs_.front().at == stage::finished || jobs_.front().position <= done_)) {
    done_ = std::max(done_, jobs_.front().through);
    bytes_ -= jobs_.front().bytes;
    running_.erase(jobs_.front().position);
    jobs_.pop_front();
  }
  inherited_.erase(inherited_.begin(), inherited_.upper_bound(done_));
}

void job_window::try_begin(job& one) {
  const auto& from = one.event.from();
  if (is_ordered(one.event) && std::ranges::any_of(running_, [&](const auto& other) {
        return is_ordered(other.second->event) && other.second->event.from().key() == from.key();
      }))
    return;
  ENSURE(running_.size() < concurrency_, "a job begins without a free slot");
  one.at = stage::due;
  running_.emplace(one.position, &one);
}

void job_window::end(job& one, stage result) {
  one.at = result;
  bytes_ -= std::exchange(one.bytes, 0);
  const auto event = std::exchange(one.event, {});
  // A job is queued only behind one with its key, and inherits that one's slot.
  if (running_.erase(one.position) > 0 && is_ordered(event)) {
    const auto next = std::ranges::find_if(jobs_, [&](const job& other) {
      return other.at == stage::queued && other.event.from().key() == event.from().key();
    });
    if (next != jobs_.end())
      try_begin(*next);
  }
  advance(done_);
}

void job_window::finish(job& one) {
  end(one, stage::finished);
}

void job_window::fail(job& one, std::string reason, instant now) {
  one.was_interrupted = false;
  if (attempts_max_ != 0 && one.attempts >= attempts_max_) {
    one.reason = std::move(reason);
    one.reason.resize(std::min(one.reason.size(), set_aside_reason_bytes_max));
    return end(one, stage::failed);
  }
  one.at = stage::due;
  pause_job(one, now);
}

void job_window::postpone(job& one, instant now) {
  withdraw(one);
  pause_job(one, now);
}

void job_window::withdraw(job& one) {
  ENSURE(one.at == stage::open && one.attempts > 0 && running_.contains(one.position),
         "an attempt is withdrawn that has not begun");
  --one.attempts;
  one.at = stage::due;
}

void job_window::report(effect_wire::Request::Consume& claim) {
  const auto* failed = to_set_aside();
  claim.set_done(failed != nullptr ? failed->position : done_);
  if (failed != nullptr)
    claim.set_set_aside(failed->reason);
  claim.set_reports_jobs(true);
  for (auto& one : jobs_) {
    if (one.at == stage::announced)
      one.at = stage::claimed;
    const auto is_about_to_begin = (one.at == stage::claimed || one.at == stage::stored) && !claim.release();
    effect_wire::JobState state;
    if (one.at == stage::finished)
      state.set_finished(claim.release());
    else if (attempts_max_ != 0)
      state.set_attempts(one.attempts + (is_about_to_begin ? 1 : 0));
    state.set_position(one.position);
    if (state.finished() || state.attempts() > 0)
      *claim.add_jobs() = std::move(state);
  }
  for (const auto& [position, state] : inherited_)
    *claim.add_jobs() = state;
}

void job_window::confirm() {
  for (const auto& [position, one] : running_)
    if (one->at == stage::claimed)
      one->at = stage::stored;
}

}  // namespace quorate
