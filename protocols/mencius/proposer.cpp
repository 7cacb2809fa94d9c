// SPDX-License-Identifier: BSD-3-Clause
#include "protocols/mencius/proposer.hpp"

#include "actors/ensure.hpp"
#include "protocols/mencius/proposer_rows.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace quorate::mencius {

namespace {

constexpr timer_tag proposer_timer{1};
constexpr timer_tag gather_timer{3};
constexpr duration lost_margin = std::chrono::milliseconds{1};
constexpr duration busy_yield_after_max = std::chrono::milliseconds{100};
constexpr duration long_idle = std::chrono::seconds{1};

}  // namespace

proposer::proposer(const protocol_context& context) : proposer(context, majority{context.members.size()}) {}

proposer::proposer(const protocol_context& context, majority quorum)
    : proposer(context, quorum, lane_blocks::of(context.limits)) {}

proposer::proposer(const protocol_context& context, majority quorum, lane_blocks blocks)
    : self_(context.self), boot_(context.boot), members_(context.members), lanes_(context.ids()),
      quorum_(quorum), timers_(context.group), account_(context.account),
      own_(lanes_, lanes_.of(context.self), blocks), high_(context.start.value), faster_(context.self) {
  const auto wrong = read_options(context.options, options_);
  ENSURE(!wrong, wrong->message);
  may_be_wide_ = context.level >= pace_level && options_.pace != pace_mode::off;
  gathered_commands_ = context.limits.of("proposer.gathered_commands", 0);
  batches_ = context.batches_before();
}

void proposer::recover(const journal_view& saved) {
  if (const auto row = saved.get(rows::rounds_key))
    next_round_ = rounds_ = rows::ceiling(*row);  // any round below may have been used
  if (const auto row = saved.get(rows::ceiling_key))
    own_.begin_at(rows::ceiling(*row));
}

void proposer::start(out& o) {
  active_at_ = o.now();
  pace_ = {lanes_.position(high_), o.now()};
  Began where;
  where.set_slot(own_.begin());
  o.send(self_, std::move(where));
  own_.skip_to(high_);
  move_on(o);
  o.set_timer(yield_timer, options_.yield_after);
}

// --- own slots -----------------------------------------------------------------------------------

void proposer::move_on(out& o) {
  if (const auto ceiling = own_.to_reserve()) {
    o.save(std::string{rows::ceiling_key}, rows::ceiling_bytes(*ceiling));
    Reserved durable;
    durable.set_ceiling(*ceiling);
    o.send(self_, std::move(durable));
  }
  if (const auto skipped = own_.new_claim())
    send_claim(*skipped, o);
}

void proposer::send_claim(own_lane::claim skipped, out& o) {
  OwnClaim msg;
  msg.mutable_claim()->set_lane(lanes_.of(self_));
  msg.mutable_claim()->set_from(skipped.from);
  msg.mutable_claim()->set_upto(skipped.upto);
  if (wide_)
    msg.set_pace(pace_.at(o.now()));
  // Lies below a ceiling that is durable, and is never taken back.
  o.send_now(self_, std::move(msg));
}

void proposer::on(node_id from, const Reserved& msg, out& o) {
  if (from != self_)
    return;
  own_.reserved(msg.ceiling());
  move_on(o);
  suggest_waiting(o);
}

void proposer::hear(slot high, out& o) {
  if (high <= high_)
    return;
  high_ = high;
  const auto skipped = own_.skip_to(high_);
  // With the pace, H may grow by many seconds' worth of slots from one write to the next.
  const auto yielded = wide_ || slow(o.now()) ? distance(o.now()) : own_.blocks().yield;
  if (idle_ && own_.next() - high_ < yielded / 2)
    yield(o);
  else if (skipped)
    move_on(o);
}

void proposer::on(node_id from, const InUse& msg, out& o) {
  if (from == self_)
    hear(msg.high(), o);
}

void proposer::on(node_id from, const Promised& msg, out& o) {
  // A suggestion below it would be refused.
  if (from == self_ && own_.skip_to(msg.to()))
    move_on(o);
}

slot proposer::distance(time_point now) const {
  if (slow(now))
    return own_.blocks().reach;
  // Each time that another one orders commands again it begins behind what it has yielded: who orders none does not say so each time, too.
  const auto& sizes = own_.blocks();
  if (now - active_at_ < long_idle)
    return sizes.yield;
  // Within what the others have reserved: who has to follow it must not wait for its disk.
  return std::max(sizes.yield, std::min({sizes.yield * 4, sizes.ceiling / 4, sizes.reach / 2}));
}

void proposer::yield(out& o) {
  idle_ = true;
  // Not from where it stands: that may be far ahead already.
  const auto from = wide_ ? std::max(high_, paced_slot({}, o.now())) : high_;
  own_.skip_to(std::max(own_.next(), from + distance(o.now())));
  move_on(o);
}

// --- commands ------------------------------------------------------------------------------------

void proposer::on(node_id, const propose& msg, out& o) {
  for (const auto& c : msg.commands)
    queue_.push({c, false});
  fill_window(o);
}

void proposer::fill_window(out& o) {
  if (wide_ && (!queue_.empty() || !foreign_.empty()) && window_has_room()) {
    keep_pace({}, o);
    // Others learn of the skip from the suggestion only once it has a vote on disk.
    move_on(o);
  }
  suggest_waiting(o);
}

void proposer::suggest_waiting(out& o) {
  if (bypasses_disk(o.now()) || slow(o.now()))
    hand_off(o);
  while ((!queue_.empty() || !foreign_.empty()) && own_.usable() && window_has_room()) {
    suggestion x;
    // A member that wakes up hands off many small batches at once, and this member's clients must not wait for all of them.
    const auto is_own_turn =
        !queue_.empty() && !slow(o.now()) && !open_.empty() && open_.rbegin()->second.handed;
    if (!foreign_.empty() && !is_own_turn) {
      x.body = foreign_.front().body;
      x.handed = std::move(foreign_.front());
      foreign_.pop_front();
    } else if (slow(o.now()) && proven_) {
      break;  // they go to a faster member as well, when their turn comes
    } else if (foreign_.empty() && gathers(o.now())) {
      if (open_.empty())
        o.set_timer(gather_timer, gather_until_ - o.now());
      break;
    } else {
      x.commands = queue_.take_batch();
      x.body = encode(x.commands);
    }
    suggest(std::move(x), o);
  }
  arm(o);
}

void proposer::suggest(suggestion x, out& o) {
  if (idle_) {
    idle_ = false;
    o.set_timer(yield_timer, wide_ ? timer_policy::beat : timers_.at_least(options_.yield_after, round_));
  }
  active_at_ = o.now();
  const auto place = own_.use();
  if (wide_)
    raise_pace_to(place.at, o.now());
  x.id = {self_, boot_, ++batches_};
  o.mark(x.id, batch_stage::proposed);
  x.since = place.since;
  x.begun = x.sent_at = o.now();
  x.silence = std::max(timers_.at_least(options_.resend_after, 4 * round_),
                       account_->round_trip_to_nearest(quorum_.size(), lanes_.members()) * 3 / 2);
  x.repeat_at = o.now() + x.silence;
  high_ = std::max(high_, place.at + 1);
  send_suggestion(place.at, x, lanes_.members(), o);
  open_.emplace(place.at, std::move(x));
  move_on(o);
}

void proposer::send_suggestion(slot s, const suggestion& x, const std::vector<node_id>& to, out& o) {
  with_payload<Suggest> msg{{}, x.body};
  msg.head.set_slot(s);
  msg.head.set_since(x.since);
  quorate::to_wire(x.id, msg.head.mutable_id());
  msg.head.set_high(high_);
  // Needs no vote of our own first: the slot lies below a durable ceiling, and is never used twice.
  o.send_now(to, std::move(msg));
}

bool proposer::awaits_first_copies(suggestion& x) const {
  if (x.has_reached_majority || x.body.size() <= link_account::short_bytes_max)
    return false;
  const auto& members = lanes_.members();
  const auto is_first_check = x.first_copies.empty();
  if (is_first_check)
    for (const auto member : members)
      x.first_copies.push_back(account_->handed(member));
  ENSURE(x.first_copies.size() == members.size(), "mencius proposer: a batch lacks the mark of a link");
  std::size_t holders = 0;
  for (std::size_t i = 0; i < members.size(); ++i)
    holders += members[i] == self_ || account_->taken(members[i], x.first_copies[i]) ? 1 : 0;
  x.has_reached_majority = quorum_.reached(holders);
  return !x.has_reached_majority || !is_first_check;
}

/// To those who have taken what was sent before: to others it is still on its way.
void proposer::suggest_again(slot s, suggestion& x, out& o) {
  const auto waited = std::max(o.now() - std::exchange(x.sent_at, o.now()), duration{0});
  auto overdue = lanes_.members();
  std::erase_if(overdue, [&](node_id member) { return waited < account_->repeat_after({}, member); });
  // Votes go to the learner, so this role would send the batch again to members that have long voted for it.
  if (awaits_first_copies(x))
    overdue = {self_};
  if (const auto to = x.gate.open_to(*account_, overdue); !to.empty())
    send_suggestion(s, x, to, o);
}

void proposer::on(node_id from, const withdraw_proposal& msg, out& o) {
  // Holds without anything on the disk, since a restart forgets the queue: a slow sync must not delay it.
  o.send_now(from, queue_.take_back(msg, [&](const auto& has_left) {
    for (const auto& [s, x] : open_)
      has_left(x.commands);
    for (const auto& [number, h] : handed_)
      has_left(h.commands);
  }));
}

void proposer::on(node_id from, const step_aside& msg, out& o) {
  if (from != self_)
    return;
  // The others would wait for its slots until they are revoked.
  if (queue_.empty() && open_.empty() && foreign_.empty())
    yield(o);
  o.send_now(self_, stepped_aside{msg.id});  // promises nothing
}

void proposer::decide(std::map<slot, suggestion>::iterator which, bool in_doubt) {
  auto& x = which->second;
  if (x.handed)
    foreign_.push_front(std::move(*x.handed));
  else
    queue_.put_back(std::move(x.commands), in_doubt);
  open_.erase(which);
}

void proposer::on(node_id from, const Decided& msg, out& o) {
  if (from != self_)
    return;
  const auto found = open_.find(msg.slot());
  if (found == open_.end())
    return;
  const auto& x = found->second;
  ENSURE(x.id == quorate::from_wire(msg.id()), "mencius proposer " + text(self_) + ": own slot " +
                                                   std::to_string(msg.slot()) +
                                                   " holds somebody else's batch");
  // One that was begun before a partition and ended after it says nothing about rounds: growth takes many.
  round_ += (std::min<duration>(o.now() - x.begun, round_ * 2 + hand_again_min) - round_) / 8;
  plan_gathering(x, o.now());
  if (x.handed)
    o.send_now(x.handed->from, x.handed->receipt);  // chosen: a majority has it on disk
  // What left long before it and is not decided was lost, and everybody waits for it.
  for (auto it = open_.begin(); it != found; ++it)
    if (auto& earlier = it->second; earlier.sent_at + 2 * round_ + lost_margin < x.begun) {
      earlier.repeat_at = o.now() + earlier.silence;
      suggest_again(it->first, earlier, o);
    }
  open_.erase(found);
  active_at_ = o.now();
  fill_window(o);
}

void proposer::on(node_id from, const Voided& msg, out& o) {
  if (from != self_)
    return;
  // Only now: until a slot is known to hold a no-op, its batch may still be chosen.
  for (auto it = open_.lower_bound(msg.from()); it != open_.end() && it->first < msg.to();
       it = open_.lower_bound(msg.from()))
    decide(it, false);
  // Decided as a no-op before we came to it: what we would suggest there would never be chosen.
  if (own_.skip_to(msg.to()))
    move_on(o);
  fill_window(o);
}

void proposer::on(node_id from, const Advanced& msg, out& o) {
  if (from != self_)
    return;
  // What became of our batches cannot be known any more: they are proposed again, sessions remove the repeat.
  while (!open_.empty() && open_.begin()->first < msg.slot())
    decide(open_.begin(), true);
  hear(msg.slot(), o);
  fill_window(o);
}

void proposer::on(node_id from, const Nack& msg, out& o) {
  hear(msg.high(), o);
  next_round_ = std::max(next_round_, msg.promised().round() + 1);
  if (msg.has_ballot() || msg.lane() != lanes_.of(self_)) {
    o.note(severity::debug, "ballot " + text(quorate::from_wire(msg.ballot())) + " is below the promise of " +
                                text(from) + " for lane " + std::to_string(msg.lane()));
    // What one says who has heard of it late, when the range is decided, is no news.
    const auto asked = revocations_.find(msg.lane());
    if (msg.moved() == 0 || asked == revocations_.end() || asked->second.decided() ||
        asked->second.at() != quorate::from_wire(msg.ballot()))
      return;
    // Where a majority promises all the same, it goes on; else our learner is patient again.
    Refused moved;
    moved.set_lane(msg.lane());
    o.send_now(self_, std::move(moved));
    return;
  }
  // Our slots are being revoked. What we have suggested there is decided as itself, or as no-ops. While a
  // majority has not promised that, we go on where we are: one that is deaf may ask itself for any promise.
  auto& to = refused_upto_[from];
  to = std::max(to, msg.to());
  if (own_.skip_to(refused_by_enough()))
    move_on(o);
}

slot proposer::refused_by_enough() const {
  std::vector<slot> list;
  for (const auto& [member, to] : refused_upto_)
    list.push_back(to);
  const auto enough = lanes_.size() - quorum_.size() + 1;
  return list.size() < enough ? 0 : reached_by(enough, list);
}

void proposer::give_way(slot s, out& o) {
  // Not decided although some have not refused it: those may be dead.
  slot to = 0;
  for (const auto& [member, upto] : refused_upto_)
    to = std::max(to, upto);
  if (to > s && own_.skip_to(to))
    move_on(o);
}

// --- time ----------------------------------------------------------------------------------------

void proposer::on(timer_tag tag, out& o) {
  if (tag == gather_timer)
    return fill_window(o);
  if (tag == yield_timer && wide_)
    return beat(o);
  if (tag == yield_timer) {
    const auto idle_since = o.now() - active_at_;
    // Whose suggestion is under way is not idle: its client may have the next command as soon as it has its answer.
    const auto busy = !queue_.empty() || !foreign_.empty() || !open_.empty();
    // On busy nodes that takes several rounds, and each yield costs messages between all members.
    const auto work = round_ - account_->round_trip_to_nearest(quorum_.size(), lanes_.members());
    const auto patience = std::max(options_.yield_after, std::min(4 * work, busy_yield_after_max));
    if (!busy && idle_since >= patience)
      yield(o);
    else
      o.set_timer(yield_timer,
                  busy ? timers_.at_least(patience, round_) : std::max(patience - idle_since, patience / 4));
    return;
  }
  armed_ = false;
  // Who stood still itself may have the answer in its mailbox.
  if (const auto late = o.now() - tick_due_; late > absence_min) {
    for (auto& [number, h] : handed_)
      h.until += late;
    // To try its own lane while the pauses go on would only hold up the others again.
    pauses_ = slow(tick_due_);
    if (pauses_)
      slow_until_ = std::max(slow_until_, o.now() + slow_for);
  }
  for (auto& [s, x] : open_) {
    if (x.repeat_at > o.now())
      continue;
    x.silence = std::min(x.silence * 2,
                         account_->repeat_after(timers_.at_least(silence_max, 4 * round_), lanes_.members()));
    x.repeat_at = o.now() + x.silence;
    suggest_again(s, x, o);
    give_way(s, o);
  }
  if (std::any_of(handed_.begin(), handed_.end(), [&](const auto& h) { return h.second.until <= o.now(); }))
    take_back_handed(o);
  fill_window(o);
}

void proposer::arm(out& o) {
  if (armed_ || (open_.empty() && handed_.empty() && queue_.empty() && !slow(o.now())))
    return;
  armed_ = true;
  const auto after = timers_.at_least(tick, round_);
  tick_due_ = o.now() + after;
  o.set_timer(proposer_timer, after);
}

}  // namespace quorate::mencius
