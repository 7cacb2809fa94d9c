// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/handles/worker_leases.hpp"

#include "runtime/framework/effects/effect_rows.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

/// The holder stops this much earlier than its lease ends, and renews it after as long.
constexpr duration lease_margin = consumer_lease / 5;
constexpr duration cursor_pause = std::chrono::milliseconds{50};
/// While events wait and the shards are not shared evenly; and just after the holder was asked to hand one over.
constexpr duration standby_pause = std::chrono::seconds{1};
constexpr duration successor_pause = std::chrono::milliseconds{200};
/// After its share has changed, a worker expects more changes for this long.
constexpr duration settling_time = std::chrono::seconds{3};
/// About this many workers ask for a shard whenever its lease could have ended.
constexpr std::size_t watchers_per_shard = 4;

bool lane_has_events(const event_lane& one) {
  return !one.rows.empty() || !one.window.empty();
}

}  // namespace

bool worker_leases::must_release(const event_lane& one) const {
  const auto hands_over = one.owner != 0 && one.owner != holder_ && !one.has_long_call;
  return one.epoch != 0 && (one.gives_way || is_draining_ || hands_over);
}

std::map<std::uint64_t, std::size_t> worker_leases::shares(instant now) const {
  std::map<std::uint64_t, std::size_t> counts{{holder_, 0}};
  for (const auto& one : lanes_)
    if (one.owner != 0 && (lane_has_events(one) || now < one.active_until))
      ++counts[one.owner];
  return counts;
}

worker_leases::instant worker_leases::claim_due(const event_lane& one, bool is_stuck, instant now) const {
  if (one.claiming || (is_draining_ && one.epoch == 0))
    return instant::max();
  const auto& window = one.window;
  const auto awaits_claim = [](const auto& next) {
    return next.second->at == job_window::stage::announced || next.second->at == job_window::stage::claimed;
  };
  if (one.epoch != 0 && (window.to_set_aside() != nullptr ||
                         (!must_release(one) && std::ranges::any_of(window.running(), awaits_claim))))
    return one.retry_claim_at;
  if (is_draining_ && one.calls == 0)
    return one.retry_claim_at;
  if (one.cursor != window.done() || one.needs_stream || (must_release(one) && one.calls == 0))
    return one.claim_at;
  // A stuck worker lets its lease run out, so that another can try.
  if (!lane_has_events(one) || is_stuck)
    return instant::max();
  if (one.epoch != 0)
    return std::max(one.claim_at, one.holds_until - (consumer_lease - 2 * lease_margin));
  if (now < one.claim_at || now >= one.standby_until || now < settled_at_ || one.owner == holder_)
    return one.claim_at;
  const auto counts = shares(now);
  const auto lacks_share =
      std::ranges::any_of(counts, [&](const auto& other) { return other.second > counts.at(holder_) + 1; });
  return lacks_share ? now : std::min(one.standby_until, now + standby_pause);
}

std::int64_t worker_leases::leases_unwatched(const event_lane& one, instant now) const {
  const auto counts = shares(now);
  const auto stride = (counts.size() + watchers_per_shard - 1) / watchers_per_shard;
  const auto rank = static_cast<std::size_t>(std::distance(counts.begin(), counts.find(holder_)));
  const auto watches = counts.at(holder_) == 0 || (rank + one.shard.shard) % stride == 0;
  return watches ? 0 : static_cast<std::int64_t>(stride) - 1;
}

worker_leases::intent worker_leases::choose_intent(event_lane& one, instant now) {
  const auto releases = must_release(one) && one.calls == 0 && one.window.to_set_aside() == nullptr;
  auto wanted = releases ? intent::release : intent::hold;
  if (one.epoch == 0 && one.owner != 0 && now < one.granted_at + 2 * standby_pause) {
    if (auto counts = shares(now); counts[one.owner] > counts[holder_] + 1) {
      wanted = intent::take_over;
      one.owner = holder_;  // so that the other lanes do not ask for too much
      settled_at_ = now + settling_time;
    }
  }
  return wanted;
}

void worker_leases::record(event_lane& one, const effect_wire::Grant& grant, instant sent_at, instant now) {
  if ((one.owner == holder_) != (grant.owner() == holder_))
    settled_at_ = now + settling_time;
  one.owner = grant.owner();
  one.cursor = grant.cursor();
  one.epoch = grant.epoch();
  one.granted_at = now;
  one.holds_until = one.epoch != 0 ? sent_at + consumer_lease - lease_margin : instant{};
  const duration wait = std::chrono::milliseconds{grant.wait_ms()};
  const auto is_next = one.owner == holder_ && now < settled_at_;
  one.claim_at = now + std::clamp(wait, cursor_pause, is_next ? successor_pause : standby_pause);
  if (one.epoch != 0)
    return;
  one.standby_until = now + wait + leases_unwatched(one, now) * consumer_lease;
  if (std::exchange(one.gives_way, false))
    one.claim_at = now + 2 * consumer_lease;
}

}  // namespace quorate
