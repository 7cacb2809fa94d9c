// SPDX-License-Identifier: BSD-3-Clause
// How a learner decides whether its member is wide, and keeps the proposer's pace with that of the others.
#include "protocols/mencius/learner.hpp"

#include <algorithm>

namespace quorate::mencius {

namespace {

using namespace std::chrono_literals;

constexpr duration round_trips_every = 25ms;
// The gap between the two keeps a member from changing back and forth.
constexpr duration wide_from = 10ms;
constexpr duration wide_until = 5ms;

}  // namespace

void learner::follow_round_trips(out& o) {
  if (trips_read_at_ && std::chrono::abs(o.now() - *trips_read_at_) < round_trips_every)
    return;
  trips_read_at_ = o.now();
  round_trips trips{lanes_, *account_};
  const auto was_wide = watch_.wide();
  const auto far = trips.longest() >= (was_wide ? wide_until : wide_from);
  const auto wide = options_.pace == pace_mode::on || (options_.pace == pace_mode::automatic && far);
  watch_.set_round_trips(std::move(trips), wide);
  const auto quorum_trip = watch_.quorum_round_trip(o.now());
  const auto changed = std::chrono::abs(quorum_trip - quorum_trip_) >= pace::step;
  if (changed)
    quorum_trip_ = quorum_trip;
  if (wide != was_wide || (wide && changed))
    tell_pace(o);
}

void learner::hear_pace(node_id from, std::uint64_t position, out& o) {
  const auto under_way = pace::positions(watch_.trips().to(lanes_.of(from)) / 2);
  const auto gained = pace_.raise(position + under_way, o.now());
  // The batches around a jump wait for the farthest member, which is not slow for that.
  if (gained > blocks_.jump)
    jump_settles_at_ = o.now() + 2 * watch_.trips().longest();
  if (gained > 0 && from != self_)
    tell_pace(o);
}

void learner::tell_pace(out& o) {
  Pace msg;
  msg.set_wide(watch_.wide());
  msg.set_position(pace_.at(o.now()));
  msg.set_quorum_round_trip(static_cast<std::uint64_t>(quorum_trip_.count()));
  o.send(self_, std::move(msg));
}

std::optional<ledger::waiting> learner::first_delayed(time_point now) const {
  if (!watch_.wide())
    return ledger_.first_waiting();
  // The batches of a distant owner lie ahead on purpose, so only the own ones show a delay.
  const auto& chosen = ledger_.chosen();
  const auto own =
      std::ranges::find_if(chosen, [&](const auto& one) { return lanes_.of(one.first) == own_; });
  if (own == chosen.end() || now < jump_settles_at_)
    return std::nullopt;
  return ledger::waiting{own->first, own->second.id, !own->second.body.empty()};
}

}  // namespace quorate::mencius
