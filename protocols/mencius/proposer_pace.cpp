// SPDX-License-Identifier: BSD-3-Clause
// How the proposer of a wide member moves through its lane: with the pace, whether it has commands or not.
#include "protocols/mencius/proposer.hpp"

#include <algorithm>
#include <utility>

namespace quorate::mencius {

void proposer::on(node_id from, const Pace& msg, out& o) {
  if (from != self_)
    return;
  pace_.raise(msg.position(), o.now());
  quorum_trip_ = duration{static_cast<std::int64_t>(msg.quorum_round_trip())};
  if (std::exchange(wide_, msg.wide()) == wide_)
    return;
  was_wide_ = true;
  // The acceptor takes its mode from the claims.
  send_claim({}, o);
  if (!idle_)
    o.set_timer(yield_timer, wide_ ? timers_.beat_every({}, {}) : options_.yield_after);
}

void proposer::on(node_id from, const NextSlotQuery& msg, out& o) {
  if (from != self_)
    return;
  NextSlot reply;
  reply.set_token(msg.token());
  reply.set_slot(own_.next());
  // No boot has used or skipped this slot, whatever is durable.
  o.send_now(self_, std::move(reply));
}

slot proposer::paced_slot(duration ahead, time_point now) const {
  return lanes_.slot_at(0, pace_.at(now) + pace::positions(quorum_trip_ / 2 + ahead));
}

void proposer::keep_pace(duration ahead, out& o) {
  // Moving on while the ceiling is being saved could keep the next slot above it forever.
  if (wide_ && own_.usable())
    own_.skip_to(paced_slot(ahead, o.now()));
}

void proposer::raise_pace_to(slot used, time_point now) {
  const auto expected = lanes_.position(paced_slot({}, now));
  // A smaller gap may come from following H. Closing it would make the members push one another ahead.
  if (const auto position = lanes_.position(used); position > expected + own_.blocks().jump)
    pace_.raise(pace_.at(now) + (position - expected), now);
}

void proposer::beat(out& o) {
  if (idle_)
    return;
  const auto busy = !queue_.empty() || !foreign_.empty() || !open_.empty();
  const auto idle_for = busy ? duration{0} : o.now() - active_at_;
  const auto has_written = own_.has_used();
  if (!busy && idle_for >= std::max(options_.yield_after, timers_.paced_for(has_written)))
    return yield(o);
  // A member that beats less often skips further, which delays its own next write and not those of others.
  const auto every = timers_.beat_every(idle_for, round_ - quorum_trip_);
  // A distant member also claims the time until its next beat, so that near members do not wait for that beat.
  keep_pace(every - timer_policy::beat + std::min<duration>(timer_policy::beat, quorum_trip_ / 16), o);
  move_on(o);
  o.set_timer(yield_timer, every);
}

bool proposer::window_has_room() const {
  if (open_.size() < options_.window)
    return true;
  if (!wide_ || open_.size() >= wide_window)
    return false;
  std::size_t bytes = 0;
  for (const auto& [s, x] : open_)
    bytes += x.body.size();
  return bytes < options_.window * wide_window_bytes;
}

/// A batch that takes much longer than its round trip is waiting for processors or disks. Another small one would wait for
/// them too, and costs every member as much as dozens of commands.
bool proposer::gathers(time_point now) const {
  constexpr std::size_t gathered_bytes_max = 64 * 1024;
  if (wide_ || queue_.size() >= gathered_commands_ || queue_.bytes() >= gathered_bytes_max)
    return false;
  return open_.empty() ? now < gather_until_
                       : now - open_.begin()->second.begun >=
                             2 * account_->round_trip_to_nearest(quorum_.size(), lanes_.members());
}

void proposer::plan_gathering(const suggestion& decided, time_point now) {
  // A disk that is busy with another sync explains two rounds. Beyond three, the batch has waited for other shards' work.
  constexpr int usual_rounds = 3;
  constexpr duration gather_for_max = std::chrono::milliseconds{20};
  // It creeps up, in case the disks or the network have become slower.
  quickest_round_ = std::min(quickest_round_ + quickest_round_ / 1'024, now - decided.begun);
  const auto has_many_clients = decided.commands.size() + queue_.size() > 1;
  if (timers_.is_shard() && has_many_clients)
    gather_until_ = now + std::min(2 * (round_ - usual_rounds * quickest_round_), gather_for_max);
}

}  // namespace quorate::mencius
