// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/resting_clocks.hpp"

#include "actors/ensure.hpp"
#include "actors/machine_extensions.hpp"
#include "runtime/state/machine_view.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// Leaves time for an election.
constexpr std::uint64_t resume_ahead_ms = 5'000;
static_assert(resume_ahead_ms < resting_clocks::distance_ms_min);
constexpr std::uint64_t resting_lag_ms_max = 250;
constexpr duration resume_again_after = milliseconds{200};
constexpr duration skip_again_after = seconds{1};
/// The node that moved the clock last goes first, so that one skip is enough.
constexpr duration other_replicas_wait = milliseconds{500};
constexpr duration checkpoint_interval_min = seconds{1};
constexpr duration checkpoint_interval_max = std::chrono::minutes{10};
/// Further than any checkpoint, and small enough for a `duration`.
constexpr std::uint64_t rest_ms_max = std::uint64_t{1} << 42;
/// The fastest replica's measurement counts. Clocks that NTP adjusts run fast by at most 0.05 %.
constexpr std::uint64_t rate_margin = 1'000;
/// A read needs no write to succeed, so it goes on with the old clock value after this time.
constexpr duration read_waits_for_clock = milliseconds{500};

/// What a restart of all replicas can lose: a second, 0.5 % of the time to the deadline, and 2 % of the rest so far. The
/// last part adds up to at most 2 % of a TTL, however often they restart.
duration checkpoint_interval(const machine_clock& clock, duration rested) {
  constexpr std::uint64_t share_ms_max = 30'000;
  const auto left_ms = clock.rests_until_ms - std::min(clock.rests_until_ms, clock.ms);
  const duration share = milliseconds{std::min(left_ms / 200, share_ms_max)};
  return std::min(checkpoint_interval_min + share + rested / 50, checkpoint_interval_max);
}

bool may_skip_clocks(const replica_view& group) {
  return group.setup.shard && group.takes_commands() && !group.state.record().ended();
}

std::vector<command> skip_commands(const std::vector<resting_clocks::skip>& skips, command_intake& intake,
                                   const replica_view& group) {
  std::vector<command> commands;
  for (const auto& skip : skips) {
    auto body = machine_extensions::of(*group.setup.machine)
                    .skip_clock(skip.clock, skip.to_ms, skip.rest_until_ms, group.self());
    commands.push_back(intake.own_command(command_kind::node, payload{std::move(body)}, group));
  }
  return commands;
}

}  // namespace

std::uint64_t resting_clocks::rest::allowed_ms(time_point now) const {
  const auto passed = static_cast<std::uint64_t>(std::max(now - base_at, duration{0}) / milliseconds{1});
  return base_ms + passed - passed / rate_margin;
}

time_point resting_clocks::rest::ends_at() const {
  const auto wait_ms =
      std::min(clock.rests_until_ms - std::min(clock.rests_until_ms, base_ms + resume_ahead_ms), rest_ms_max);
  return base_at + duration{milliseconds{wait_ms + wait_ms / (rate_margin - 1)}};
}

time_point resting_clocks::rest::due_at() const {
  return proposed_at ? *proposed_at + skip_again_after : std::min(checkpoint_at, ends_at());
}

void resting_clocks::observe(const std::vector<machine_clock>& clocks, time_point now) {
  std::erase_if(rests_, [&](const auto& known) {
    return std::ranges::none_of(clocks, [&](const machine_clock& clock) {
      return clock.service == known.first && clock.version == known.second.clock.version;
    });
  });
  for (const auto& clock : clocks) {
    if (clock.rests_until_ms == 0 && !rests_.contains(clock.service))
      continue;
    const auto [place, is_new] = rests_.try_emplace(clock.service);
    auto& r = place->second;
    if (is_new)
      r.began = now;
    // While the version stays, an earlier measurement remains valid, and has lost no time to commits.
    if (is_new || clock.ms > r.allowed_ms(now)) {
      r.base_at = now;
      r.base_ms = clock.ms;
    }
    if (is_new || clock.ms != r.clock.ms || clock.rests_until_ms != r.clock.rests_until_ms) {
      // A replica that has just started may have skipped less than this one can.
      const duration behind = milliseconds{r.allowed_ms(now) - clock.ms};
      r.checkpoint_at = now +
                        std::max(checkpoint_interval(clock, now - r.began) - behind, resume_again_after) +
                        (clock.keeper == self_ ? duration{0} : other_replicas_wait);
      r.proposed_at.reset();
      r.resumed_at.reset();
    }
    r.clock = clock;
  }
}

void resting_clocks::woke() {
  for (auto& [service, r] : rests_) {
    const duration moved = milliseconds{r.clock.ms - std::min(r.clock.ms, r.base_ms)};
    r.checkpoint_at =
        std::min(r.checkpoint_at, r.base_at + moved + moved / static_cast<duration::rep>(rate_margin - 1) +
                                      checkpoint_interval_min);
  }
}

bool resting_clocks::lags(time_point now) const {
  return std::ranges::any_of(rests_, [now](const auto& known) {
    const auto& r = known.second;
    return r.rests() && r.allowed_ms(now) > r.clock.ms + resting_lag_ms_max;
  });
}

std::vector<resting_clocks::skip> resting_clocks::resume(time_point now) {
  std::vector<skip> skips;
  for (auto& [service, r] : rests_)
    if (r.rests() && (!r.resumed_at || now - *r.resumed_at >= resume_again_after)) {
      r.resumed_at = r.proposed_at = now;
      skips.push_back({r.clock, r.allowed_ms(now), 0});
    }
  return skips;
}

std::vector<resting_clocks::skip> resting_clocks::take_due(time_point now) {
  std::vector<skip> skips;
  for (auto& [service, r] : rests_)
    if (r.rests() && now >= r.due_at()) {
      r.proposed_at = now;
      skips.push_back({r.clock, r.allowed_ms(now), now >= r.ends_at() ? 0 : r.clock.rests_until_ms});
    }
  return skips;
}

std::optional<time_point> resting_clocks::next_due() const {
  std::optional<time_point> first;
  for (const auto& [service, r] : rests_)
    if (r.rests())
      first = std::min(first.value_or(time_point::max()), r.due_at());
  return first;
}

void resting_clocks::observe_state(const replica_view& group, time_point now) {
  ENSURE(group.setup.shard.has_value(), "only the clocks of a shard may rest");
  if (group.quarantine.active()) {
    observe({}, now);
    observed_at_.reset();
  } else if (std::exchange(observed_at_, group.next()) != group.next()) {
    observe(group.setup.machine->clocks(machine_view{*group.setup.state}), now);
  }
}

void resting_clocks::resume_before(propose& fresh, command_intake& intake, const replica_view& group,
                                   time_point now) {
  if (!may_skip_clocks(group) || !group.epochs.is_open())
    return;
  observe_state(group, now);
  const auto skips = skip_commands(resume(now), intake, group);
  fresh.commands.insert(fresh.commands.begin(), skips.begin(), skips.end());
}

std::optional<propose> resting_clocks::due_commands(command_intake& intake, const replica_view& group,
                                                    time_point now) {
  observe_state(group, now);
  if (!may_skip_clocks(group) || !group.epochs.is_open())
    return std::nullopt;
  return propose{skip_commands(take_due(now), intake, group)};
}

void resting_clocks::set_wake_up(const replica_view& group, replica_out& o) const {
  if (const auto due = next_due(); due && may_skip_clocks(group))
    o.set_alarm(replica_timers::wake_up, std::max(*due - o.node_now(), duration{0}));
}

bool resting_clocks::hold(const query& read, const replica_view& group, const replica_out& o) {
  ENSURE(read.linearizable, "a local read is held for a resting clock");
  if (!may_skip_clocks(group))
    return false;
  observe_state(group, o.node_now());
  if (!lags(o.node_now()))
    return false;
  if (held_reads_.empty())
    held_until_ = o.now() + group.timeout(read_waits_for_clock);
  held_reads_.push_back(read);
  return true;
}

void resting_clocks::drop_reads(const std::vector<token>& ids) {
  std::erase_if(held_reads_, [&](const query& q) { return std::ranges::find(ids, q.id) != ids.end(); });
}

std::vector<query> resting_clocks::release_reads(const replica_out& o) {
  if (lags(o.node_now()) && o.now() < held_until_)
    return {};
  return std::exchange(held_reads_, {});
}

}  // namespace quorate
