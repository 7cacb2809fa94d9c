// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/timekeeper.hpp"

#include "actors/machine_extensions.hpp"
#include "actors/messages.pb.h"
#include "protocols/quorum.hpp"
#include "runtime/messages/opening_nonce.hpp"
#include "runtime/replica/resting_clocks.hpp"
#include "runtime/shards/pruning_machine.hpp"
#include "runtime/state/machine_view.hpp"

#include <algorithm>

namespace quorate {

namespace {

using namespace std::chrono_literals;

constexpr timer_tag look_again{1};

constexpr duration every = clock_pace::interval;  // a clock is moved, while somebody waits for it
constexpr duration quiet = 100ms;        // at the most so often what goes on is looked at while nobody does
constexpr duration unfinished = 10ms;    // between two commands that only go on with what is left to be done
constexpr duration while_pending = 5ms;  // between two looks, until this node's step is applied
constexpr duration out_of_service = 1s;
// A rest delays deadlines by two commit latencies, so the clock runs for many of them before each.
constexpr duration run_before_rest = 2s;
constexpr int latencies_before_rest = 50;

/// A step of pruning delays the clients' commands behind it. So only one is in flight, and the pause after it is a multiple
/// of its latency, which grows with the load. The longest pause precedes the first step, while other shards are being cloned.
time_point next_pruning_step(time_point proposed, time_point executed) {
  constexpr duration pause_max = 500ms;
  constexpr duration lost_after = 2s;
  constexpr int latencies_per_pause = 3;
  if (proposed > executed)
    return proposed + lost_after;
  return executed + std::clamp(latencies_per_pause * (executed - proposed), unfinished, pause_max);
}

}  // namespace

void timekeeper::start(out& o) {
  look(std::nullopt, o);
}

void timekeeper::look(std::optional<log_index> beyond, out& o) {
  if (std::exchange(asked_, true))
    return;
  asked_at_ = o.now();
  o.send_now(self_, watch_clock{beyond});
}

void timekeeper::on(timer_tag, out& o) {
  const auto waits = std::ranges::any_of(
      clocks_, [](const auto& one) { return one.second.clock.awaited || one.second.clock.unfinished; });
  if (asked_ && waits) {
    // The command may have been lost between two epochs, and nothing else may be executed.
    if (o.now() - asked_at_ < every) {
      o.set_timer(look_again, every);
      return;
    }
    asked_ = false;
  } else if (step_pending()) {
    look(at_, o);
    o.set_timer(look_again, every);
    return;
  }
  look(waits ? std::nullopt : std::optional{at_}, o);
}

bool timekeeper::step_pending() const {
  return std::ranges::any_of(clocks_, [](const auto& one) { return one.second.pending.has_value(); });
}

void timekeeper::observe(const machine_clock& clock, const store_view& state, time_point now) {
  auto& s = clocks_[clock.service];
  const auto moved = s.since == time_point{} || s.clock.ms != clock.ms;
  if (moved) {
    s.since = now;
    if (s.pending && clock.keeper == self_)
      s.pace.record_latency(now - *s.pending);
  }
  if (moved || !clock.awaited)
    s.pending.reset();
  if (clock.version != s.clock.version || !s.clock.awaited) {
    s.unchanged_since = now;
    s.deadline_read = false;
  }
  s.clock = clock;
  s.pace.observe(now, clock.ms, machine_extensions::of(*machine_).clock_horizon(clock.service, state));
}

void timekeeper::read_members(const store_view& state) {
  auto record = state.get(store_keys::epoch).value_or("");
  if (record == record_)
    return;
  record_ = std::move(record);
  members_.clear();
  wire::Epoch epoch;
  if (!epoch.ParseFromString(record_))
    return;
  level_ = epoch.level();
  has_ended_ = epoch.ended();
  for (const auto& m : epoch.members())
    members_.push_back(node_id{m.id()});
  std::ranges::sort(members_);
}

std::optional<std::uint32_t> timekeeper::turn(node_id keeper) const {
  const auto own = std::ranges::find(members_, self_);
  if (own == members_.end())
    return std::nullopt;
  const auto last = std::ranges::find(members_, keeper);
  const auto from = last == members_.end() ? members_.begin() : last;
  const auto count = static_cast<std::ptrdiff_t>(members_.size());
  return static_cast<std::uint32_t>((own - from + count) % count);
}

void timekeeper::on(node_id, const clock_moved& msg, out& o) {
  asked_ = false;
  if (!msg.view) {
    o.set_timer(look_again, out_of_service);
    return;
  }
  at_ = msg.at;
  is_first_alive_ = msg.is_first_alive;
  read_members(*msg.view);
  if (has_ended_) {
    // Its commands would only be refused, and keep the shard awake.
    clocks_.clear();
    return;
  }
  auto next = time_point::max();
  auto proposed = false;
  const machine_view state{msg.view};
  for (auto& clock : machine_->clocks(state)) {
    clock.unfinished =
        clock.unfinished || machine_extensions::of(*machine_).awaits_conversion(clock.service, state, level_);
    observe(clock, state, o.now());
    auto& s = clocks_[clock.service];
    const auto before = s.proposed;
    next = std::min(next, serve(s, state, o));
    proposed = proposed || s.proposed != before;
  }
  // The later this node sees its step applied, the more of the clock's lead is used up.
  if (proposed)
    look(at_, o);
  else if (step_pending())
    next = std::min(next, o.now() + while_pending);
  o.set_timer(look_again, next == time_point::max() ? quiet : std::max(next - o.now(), duration{1ms}));
}

std::optional<std::uint64_t> timekeeper::rest_until(seen& s, const store_view& state, time_point now) const {
  if (!may_rest_ || s.clock.version == 0 || s.clock.unfinished ||
      now - s.unchanged_since < std::max(run_before_rest, latencies_before_rest * s.pace.latency()))
    return std::nullopt;
  if (!std::exchange(s.deadline_read, true))
    s.deadline = machine_extensions::of(*machine_).next_deadline(s.clock.service, state, level_);
  return s.deadline && *s.deadline >= s.clock.ms + resting_clocks::distance_ms_min ? s.deadline
                                                                                   : std::nullopt;
}

std::string timekeeper::step_command(seen& s, std::uint64_t ms, const store_view& state,
                                     time_point now) const {
  const auto& extensions = machine_extensions::of(*machine_);
  if (const auto until = rest_until(s, state, now))
    return extensions.skip_clock(s.clock, s.clock.ms + ms, *until, self_);
  return s.pace.has_horizon() ? extensions.move_clock_and_horizon(s.clock, ms, s.pace.wanted_lead_ms(), self_)
                              : machine_->move_clock(s.clock, ms, self_);
}

time_point timekeeper::serve(seen& s, const store_view& state, out& o) {
  const auto before_me = turn(s.clock.keeper);
  if (!before_me || (!s.clock.awaited && !s.clock.unfinished))
    return time_point::max();
  s.pace.expect_latency(account_->round_trip_to_nearest(majority{members_.size()}.size(), members_));
  // A step of another node that is still on its way would void this one.
  const auto longest = account_->longest_round_trip(members_);
  auto at = std::max(s.since, s.proposed) + std::max(s.pace.takeover_timeout(), 4 * longest) +
            std::max(every, 2 * longest) * *before_me;
  // Pruning has no keeper, so nothing else would let another member take over for good.
  const auto prunes = s.clock.service == pruning_service && (*before_me == 0 || is_first_alive_);
  if (prunes)
    at = next_pruning_step(s.proposed, s.since);
  else if (s.clock.unfinished && *before_me == 0)
    at = s.proposed + unfinished;
  else if (*before_me == 0)
    at = s.pending ? s.proposed + std::max(s.pace.takeover_timeout(), 2 * s.pace.latency())
                   : s.pace.next_step_at();
  if (o.now() < at)
    return prunes ? std::min(at, o.now() + unfinished) : at;
  const auto step = s.clock.awaited ? s.pace.step_ms(o.now()) : 0;
  s.proposed = o.now();
  if (step > 0 && !s.pending)
    s.pending = o.now();
  auto command = step_command(s, step, state, o.now());
  o.send_now(self_,
             node_command{sequence{edge_nonce(self_, boot_, ++commands_)}, payload{std::move(command)}});
  return o.now() + (s.clock.unfinished ? unfinished : every);
}

}  // namespace quorate
