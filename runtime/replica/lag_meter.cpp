// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/lag_meter.hpp"

#include "actors/ensure.hpp"
#include "protocols/quorum.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr std::size_t lag_samples_max = 256;
/// A command's cost is averaged over this many batches, or over fewer if they took this long.
constexpr std::size_t costed_batches_max = 32;
constexpr duration costed_time = std::chrono::milliseconds{250};

duration above_resolution(duration time) {
  return time < lag_status::resolution ? duration{} : time;
}

/// The position of the furthest other node with a sound state.
log_index furthest_peer(const peer_progress& peers) {
  const auto ahead = peers.ahead_of(log_index{0});
  return ahead.empty() ? log_index{0} : peers.applied(ahead.front());
}

}  // namespace

void lag_meter::add_sample(log_index end) {
  // The log shrinks when a seal voids the batches after it.
  if (const auto kept = std::ranges::lower_bound(samples_, end, {}, &sample::end); kept != samples_.end()) {
    kept->end = end;
    samples_.erase(kept + 1, samples_.end());
    return;
  }
  samples_.push_back({end, now_});
  if (samples_.size() <= lag_samples_max)
    return;
  // Drops the sample whose loss changes an age by the smallest share.
  const auto error = [&](std::size_t i) {
    return std::chrono::duration<double>{samples_[i + 1].at - samples_[i - 1].at} /
           (now_ - samples_[i - 1].at);
  };
  std::size_t least = 1;
  for (std::size_t i = 2; i + 1 < samples_.size(); ++i)
    least = error(i) < error(least) ? i : least;
  samples_.erase(samples_.begin() + static_cast<std::ptrdiff_t>(least));
}

duration lag_meter::age_of(log_index position) const {
  const auto first = std::ranges::upper_bound(samples_, position, {}, &sample::end);
  return first == samples_.end() ? duration{} : now_ - first->at;
}

member_pace lag_meter::pace_of(duration lag, member_pace before) const {
  // Under a shared overload the members drift apart, so the allowance grows with the least lag.
  const auto behind = lag - 2 * least_lag_;
  if (behind > duration{lag_status::lagging_from} / (before == member_pace::lagging ? 2 : 1))
    return member_pace::lagging;
  const auto slow_from = before == member_pace::current ? lag_status::slow_from : lag_status::resolution;
  return behind > slow_from ? member_pace::slow : member_pace::current;
}

void lag_meter::tick(const own_position& own, const peer_progress& peers, time_point now) {
  ENSURE(own.executed <= own.logged, "a replica has executed more than it has logged");
  now_ = now;
  const auto furthest = furthest_peer(peers);
  add_sample(std::max(own.logged, furthest));
  const auto lag = std::max(age_of(own.executed), own.unsynced_for);
  least_lag_ = furthest == log_index{0} ? lag : std::min(lag, age_of(furthest));
  backlog_age_ = own.executed < own.logged ? age_of(own.executed) : duration{};
  // One step for each tick, because a process that was paused needs a moment to read its mailbox.
  const auto worst = own_.pace == member_pace::current ? member_pace::slow : member_pace::lagging;
  own_ = {above_resolution(lag), std::min(pace_of(lag, own_.pace), worst)};
}

lag_status lag_meter::of(log_index position) const {
  const auto lag = age_of(position) - report_every_;
  return {above_resolution(lag), pace_of(lag, member_pace::current)};
}

void lag_meter::check_start(log_index executed, const peer_progress& peers) {
  if (has_caught_up_)
    return;
  const auto& members = peers.durable();
  const auto heard = std::ranges::count_if(
      members, [&](const auto& member) { return member.first == self_ || peers.heard_at(member.first); });
  if (!majority{members.size()}.reached(static_cast<std::size_t>(heard)))
    return;
  const auto furthest = furthest_peer(peers);
  first_target_ = std::min(first_target_.value_or(furthest), furthest);
  has_caught_up_ = executed >= *first_target_;
}

void lag_meter::executed(std::size_t commands, duration took) {
  costs_.push_front({commands, took});
  if (costs_.size() > costed_batches_max)
    costs_.pop_back();
}

void lag_meter::estimate_queue(std::size_t commands, duration running_for) {
  batch_cost sum;
  batch_cost slowest;  // left out of the sum
  for (auto one = costs_.begin(); one != costs_.end() && sum.took < costed_time; ++one) {
    const auto counted = one->took > slowest.took ? std::exchange(slowest, *one) : *one;
    sum.commands += counted.commands;
    sum.took += counted.took;
  }
  // The backlog's age alone would react too late: at three times the capacity, it is a third of the work that waits.
  // The running batch counts whole, in place of the commands that wait for its end at other members.
  const auto predicted = sum.took * static_cast<duration::rep>(commands) /
                         static_cast<duration::rep>(std::max<std::size_t>(sum.commands, 1));
  const auto waited = backlog_age_ - std::max(slowest.took, running_for);
  // Many cheap commands may follow a few costly ones, so a prediction counts only as the backlog really ages.
  const auto credible = 10 * std::max(backlog_age_, running_for);
  own_.queue_delay = above_resolution(std::max(std::min(predicted, credible), waited));
}

}  // namespace quorate
