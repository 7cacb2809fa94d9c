// SPDX-License-Identifier: BSD-3-Clause
#include "protocols/mencius/learner.hpp"

#include "actors/ensure.hpp"
#include "actors/rare.hpp"

#include <algorithm>

namespace quorate::mencius {

namespace {

using namespace std::chrono_literals;

constexpr timer_tag tick_timer{1};
constexpr timer_tag position_timer{2};
constexpr timer_tag tidings_timer{3};

constexpr duration tick = 2ms;  // how late a lane that is in the way may be noticed
constexpr duration tick_min = 1ms;
constexpr duration ask_after_min = 10ms;
constexpr duration ask_every_max = 160ms;
constexpr duration position_every = 100ms;  // while there is news
// Well below lane_watch::silent_after: nobody is taken for dead in the quiet.
constexpr duration position_idle = 200ms;
constexpr duration news_fresh = 2s;
constexpr duration tidings_wait_min = 100us;
constexpr duration late_after = 1ms;  // a batch that others have decided waits for a lane; or half a round
constexpr duration wide_late_after = 10ms;  // beyond half the round trip to a majority
constexpr duration absence_min = 15ms;      // by which a timer is late
constexpr duration transfer_max = 1s;       // one that took longer was held up
constexpr duration moved_every = 5ms;       // the acceptor beside us hears of it
constexpr duration idle_every_max = 5ms;    // who neither orders commands nor reads hears of others' so often

}  // namespace

learner::learner(const protocol_context& context) : learner(context, majority{context.members.size()}) {}

learner::learner(const protocol_context& context, majority quorum)
    : learner(context, quorum, lane_blocks::of(context.limits)) {}

learner::learner(const protocol_context& context, majority quorum, lane_blocks blocks)
    : self_(context.self), boot_(context.boot), lanes_(context.ids()), own_(lanes_.of(context.self)),
      others_(context.ids()), timers_(context.group), owners_tell_(context.level >= owners_tell_level),
      blocks_(blocks), limits_(learner_limits::of(context.limits)), quorum_(quorum),
      account_(context.account), ledger_(lanes_, context.start.value, past_limits::of(context.limits)),
      tallies_(lanes_, quorum, tally_limits::of(context.limits)), long_batches_(lanes_.size()),
      claims_(lanes_.size()), watch_(lanes_, context.self, options_.revoke_after),
      barriers_(quorum, context.account), tidings_(lanes_.size(), own_, {}), moved_told_(lanes_.size()),
      slow_(lanes_.size()), lag_(lanes_.size(), quorum) {
  std::erase(others_, self_);
  const auto wrong = read_options(context.options, options_);
  ENSURE(!wrong, wrong->message);
  if (context.level < pace_level)
    options_.pace = pace_mode::off;
  watch_ = lane_watch{lanes_, self_, options_.revoke_after, timers_};
  tidings_ = tidings{lanes_.size(), own_, idle_every()};
}

duration learner::ask_after(time_point now) const {
  // Where everything is slow, questions would make it slower.
  const auto wait = std::max<duration>(ask_after_min, 2 * watch_.round());
  return timers_.at_least(wait, 3 * watch_.round()) + hears_late(now) + quorum_trip_ * 3 / 2;
}

duration learner::usual_wait(time_point now) const {
  return watch_.wide() ? quorum_trip_ / 2 + wide_late_after
                       : std::max(late_after, watch_.round() / 2) + hears_late(now);
}

void learner::ask_later(time_point now) {
  ask_every_ = ask_after(now);
  ask_at_ = now + ask_every_;
}

duration learner::idle_every() const {
  // Well within the patience of those who are told: nobody revokes what only was not told yet.
  return std::min<duration>(idle_every_max, options_.revoke_after / 4);
}

void learner::start(out& o) {
  watch_.start(o.now());
  pace_ = {lanes_.position(ledger_.next()), o.now()};
  follow_round_trips(o);
  news_at_ = o.now();
  ask_later(o.now());
  tell_position(o);  // who is ahead answers at once
  set_position_timer(position_every, o);
  query(barriers_.open_own(o.now()), lanes_.members(), o);
  arm(o);
}

void learner::on(node_id from, const Began& msg, out& o) {
  if (from != self_)
    return;
  own_wanted_ = msg.slot();
  arm(o);
}

void learner::heard(node_id from, out& o) {
  notice_absence(o.now());
  const auto cut_off = std::min(watch_.heard(from, o.now()), o.now() - held_since_);
  follow_round_trips(o);
  if (!held_up() || cut_off <= watch_.patience())
    return;
  slow_.note_local_pause(cut_off, o.now());
  // What was missed is known to those that are heard again: before the patience with their lanes is over.
  ask_every_ = ask_after(o.now());
  ask_at_ = o.now();
}

void learner::moved(lane l, slot upto, out& o) {
  if (l == own_)
    return;
  watch_.moved(l, o.now());
  if (o.now() - moved_told_[l] < std::max(moved_every, watch_.round()))
    return;
  moved_told_[l] = o.now();
  Moved msg;
  msg.set_lane(l);
  msg.set_upto(upto);
  msg.set_front(ledger_.front(l));
  // A wide member's lane moves all the time, so a longer objection would only delay a revocation.
  const auto patience = watch_.wide() ? 2 * watch_.local_patience() : watch_.patience();
  msg.set_patience(static_cast<std::uint64_t>(patience.count()));
  msg.set_round(static_cast<std::uint64_t>(watch_.round().count()));
  // A hint; nothing rests on it.
  o.send_now(self_, std::move(msg));
}

// --- what is decided -----------------------------------------------------------------------------

void learner::on(node_id from, const Votes& msg, out& o) {
  heard(from, o);
  if (msg.has_pace() && watch_.wide())
    hear_pace(from, msg.pace(), o);
  // One that does not go along with votes goes to everybody.
  if (msg.has_claim())
    learn(msg.claim(), o, msg.slots_size() > 0 && !msg.has_pace());
  for (const auto& vote : msg.slots())
    count(from, vote, o);
  for (const auto& vote : msg.noops())
    count(from, vote, o);
  hear(msg.high(), o);
  deliver(o);
}

void learner::on(node_id from, const Settled& msg, out& o) {
  heard(from, o);
  for (const auto& claim : msg.claims())
    learn(claim, o);
  // A round, as this member sees it: from the batch's coming here to its owner's word, but for what that has waited on purpose.
  if (msg.slots_size() > 0 && !watch_.wide())
    if (const auto last = bodies_.find(msg.slots().rbegin()->slot()); last != bodies_.end())
      watch_.took(std::max(o.now() - last->second.at - duration{static_cast<std::int64_t>(msg.waited())},
                           duration{0}));
  for (const auto& one : msg.slots()) {
    hear(one.slot() + 1, o);
    noop(lanes_.of(one.slot()), one.since(), one.slot(), o);
    choose(one.slot(), quorate::from_wire(one.id()), one.since(), o);
  }
  hear(msg.high(), o);
  deliver(o);
}

void learner::on(node_id from, const Reads& msg, out& o) {
  const node_id reader{msg.node()};
  if (from != self_ || !lanes_.contains(reader))
    return;
  tidings_.reads(lanes_.of(reader), o.now());
  tell_settled(o);
}

void learner::on(node_id from, const announce_commits&, out& o) {
  if (from != self_)
    return;
  tidings_.tell_all(o.now());
  tell_settled(o);
}

void learner::tell_settled(out& o) {
  if (!owners_tell_)
    return;
  tidings_.pace(watch_.round());
  for (const auto& now : tidings_.take_due(o.now())) {
    Settled msg;
    msg.set_high(high_);
    for (const auto l : now.claims)
      *msg.add_claims() = claims_[l];
    tidings_.each(now.from, [&](const settled_slot& one) {
      auto& out = *msg.add_slots();
      out.set_slot(one.at);
      out.set_since(one.since);
      quorate::to_wire(one.id, out.mutable_id());
    });
    msg.set_waited(static_cast<std::uint64_t>((o.now() - tidings_.settled_at()).count()));
    std::vector<node_id> to;
    for (const auto l : now.to)
      to.push_back(lanes_.owner(l));
    o.send(to, std::move(msg));
  }
  const auto due = tidings_.next_due(o.now());
  if (!due || (tidings_due_ && *tidings_due_ <= *due))
    return;
  tidings_due_ = due;
  // A clock may be a little slower than a timer's.
  o.set_timer(tidings_timer, std::max<duration>(*due - o.now(), tidings_wait_min));
}

duration learner::hears_late(time_point now) const {
  return now < busy_until_ || !barriers_.empty() ? tidings::busy_every : idle_every();
}

void learner::count(node_id voter, const SlotVote& vote, out& o) {
  const auto s = vote.slot();
  const auto v = from_wire(vote);
  hear(s + 1, o);
  // What the owner says of the slots before it is true whoever passes it on.
  if (v.at == ballot{})
    ledger_.noop(lanes_.of(s), v.since, s);
  const auto is_decided = s < ledger_.next() || ledger_.decided(s);
  if (!is_decided || lanes_.of(s) != own_)
    tidings_.voted(lanes_.of(voter), lanes_.of(s), s);
  if (is_decided)
    return;
  const auto result = tallies_.add(voter, s, v, o.now());
  if (result.full)
    rare(o, "mencius learner: no room for a slot's votes");
  if (result.fresh && v.at == ballot{})
    moved(lanes_.of(s), s + 1, o);
  if (!result.chosen)
    return;
  // Of others' batches only their owners hear all votes, and at once.
  if (v.at == ballot{} && lanes_.of(s) == own_) {
    const auto body = bodies_.find(s);
    watch_.took(watch_.wide() ? std::max(o.now() - result.since - quorum_trip_, duration{0})
                              : o.now() - (body != bodies_.end() ? body->second.at : result.since));
  }
  choose(s, v.id, v.at == ballot{} ? v.since : s, o);
}

void learner::count(node_id voter, const NoopVote& vote, out& o) {
  if (vote.lane() >= lanes_.size() || vote.from() >= vote.to())
    return;
  const auto result = tallies_.add(voter, vote);
  if (result.full)
    rare(o, "mencius learner: no room for a range's votes");
  for (const auto& [begin, end] : result.chosen)
    noop(vote.lane(), lanes_.slot_at(vote.lane(), begin), lanes_.slot_at(vote.lane(), end), o);
  const auto owner = lanes_.owner(vote.lane());
  if (!result.chosen.empty() && owner != self_ && quorate::from_wire(vote.ballot()).node != owner &&
      slow_.revoked(vote.lane(), vote.from(), vote.to(), vote.from() < high_, o.now()))
    o.send(owner, Slow{});
}

void learner::choose(slot s, const batch_id& id, slot since, out& o) {
  if (!ledger_.choose(s, id))
    return;
  if (lanes_.of(s) == own_) {
    if (owners_tell_)
      tidings_.add({s, since, id}, o.now());
    Decided msg;
    msg.set_slot(s);
    quorate::to_wire(id, msg.mutable_id());
    o.send(self_, std::move(msg));
  }
  const auto body = bodies_.find(s);
  if (body == bodies_.end())
    return;
  ledger_.supply(s, body->second.id, body->second.bytes);
  body_bytes_ -= body->second.bytes.size();
  bodies_.erase(body);
}

void learner::noop(lane l, slot from, slot to, out& o) {
  from = std::max(from, ledger_.next());
  if (from >= to)
    return;
  ledger_.noop(l, from, to);
  if (l != own_)
    return;
  Voided msg;
  msg.set_from(from);
  msg.set_to(to);
  o.send(self_, std::move(msg));
}

void learner::noop_everywhere(slot from, slot to, out& o) {
  for (lane l = 0; l < lanes_.size(); ++l)
    noop(l, from, to, o);
}

void learner::learn(const Claim& claim, out& o, bool to_us_alone) {
  if (claim.lane() >= lanes_.size() || claim.from() >= claim.upto())
    return;
  // The owner's own proposer knows what it has skipped.
  ledger_.noop(claim.lane(), claim.from(), claim.upto());
  // Passed on as it was said: parts of two claims may say what nobody has said.
  auto& latest = claims_[claim.lane()];
  if (std::pair{claim.upto(), claim.from()} > std::pair{latest.upto(), latest.from()}) {
    latest = claim;
    tidings_.claimed(claim.lane(), to_us_alone && owners_tell_, o.now());
    moved(claim.lane(), claim.upto(), o);
  }
}

void learner::on(node_id from, const with_payload<Body>& msg, out& o) {
  heard(from, o);
  const auto s = msg.head.slot();
  // Our acceptor has told the proposer already.
  if (from == self_)
    raise_high(s + 1, o);
  else
    hear(s + 1, o);
  // From our acceptor, as it came there. Short ones overtake, so they tell nothing of those before them.
  if (auto& came = long_batches_[lanes_.of(s)];
      from == self_ && msg.body.size() > link_account::short_bytes_max && s >= came.end) {
    const auto copies = static_cast<duration::rep>(quorum_.size() - 1);
    const auto took = std::min<duration>(account_->transfer(lanes_.owner(lanes_.of(s))), transfer_max);
    came = {s + 1, came.end, o.now() + took * copies};
    if (lanes_.of(s) != own_)
      watch_.note_transfer(msg.body.size(), took, o.now());
  }
  if (from == self_) {
    // Its owner has just suggested it.
    if (watch_.wide())
      tidings_.orders(lanes_.of(s), o.now());
    else
      tidings_.suggested(lanes_.of(s), s);
    if (lanes_.of(s) == own_)
      busy_until_ = o.now() + tidings::busy_for;
  }
  supply(s, quorate::from_wire(msg.head.id()), msg.body, o);
  deliver(o);
}

void learner::supply(slot s, const batch_id& id, const payload& body, out& o) {
  if (body.empty() || s < ledger_.next() || ledger_.supply(s, id, body) || ledger_.decided(s))
    return;
  auto& known = bodies_[s];
  const auto body_at = known.bytes.empty() ? o.now() : known.at;
  body_bytes_ += body.size();
  body_bytes_ -= known.bytes.size();
  known = {id, body, body_at};
  // The furthest can be asked for again when their turn comes.
  while (body_bytes_ > limits_.bodies_bytes_max && bodies_.size() > 1) {
    rare(o, "mencius learner: no room for a batch that is not chosen");
    const auto last = std::prev(bodies_.end());
    body_bytes_ -= last->second.bytes.size();
    bodies_.erase(last);
  }
}

void learner::hear(slot high, out& o) {
  if (high <= high_)
    return;
  InUse msg;
  msg.set_high(high);
  o.send(self_, std::move(msg));
  raise_high(high, o);
}

void learner::raise_high(slot high, out& o) {
  if (high <= high_)
    return;
  if (!held_up()) {
    held_since_ = o.now();
    ask_later(o.now());
  }
  high_ = high;
  news(o);
  arm(o);
}

void learner::news(out& o) {
  if (o.now() - news_at_ > news_fresh)
    set_position_timer(position_every, o);
  news_at_ = o.now();
}

// --- delivery ------------------------------------------------------------------------------------

void learner::deliver(out& o) {
  tell_settled(o);
  const auto before = ledger_.next();
  while (auto next = ledger_.take_next()) {
    auto& [s, value] = *next;
    tallies_.drop(s);
    slow_.goes_on(s, usual_wait(o.now()), o.now());
    o.send(self_, delivered{std::move(value), cursor{s + 1}, generation_});
  }
  note_waiting(o);
  measure_waiting(o);
  if (ledger_.next() == before)
    return;
  tallies_.drop_below(ledger_.next());
  while (!bodies_.empty() && bodies_.begin()->first < ledger_.next()) {
    body_bytes_ -= bodies_.begin()->second.bytes.size();
    bodies_.erase(bodies_.begin());
  }
  ask_later(o.now());
  news(o);
  finish_barriers(o);
}

/// Who holds up the others, and for how long.
void learner::measure_waiting(out& o) {
  const auto waits = first_delayed(o.now()).has_value();
  const auto now = ledger_.lowest();
  // Shorter ones are the way of every command, or of its news.
  constexpr duration held_up_min = 5ms + idle_every_max;
  if (waited_for_ && (!waits || waited_for_->first != now)) {
    if (o.now() - waited_for_->second >= held_up_min)
      o.count_time("mencius_held_up", o.now() - waited_for_->second, lanes_.owner(waited_for_->first));
    waited_for_.reset();
  }
  if (waits && !waited_for_)
    waited_for_ = {now, o.now()};
}

void learner::note_waiting(out& o) {
  const auto first = first_delayed(o.now());
  if (!first || !first->has_body) {
    slow_.nothing_waits();
    return;
  }
  if (on_its_way(ledger_.front(ledger_.lowest()), o.now())) {
    slow_.nothing_waits();  // its link is slow, and would not be faster with its commands for others on it
    return;
  }
  slow_.waits(first->at, ledger_.lowest(), o.now());
  // Who does not hear the owner itself knows nothing of its pace.
  if (const auto slow = slow_.slowest(o.now());
      slow && *slow != own_ && watch_.heard_within(*slow, slow_lanes::window, o.now()))
    o.send(lanes_.owner(*slow), Slow{});
}

// --- time ----------------------------------------------------------------------------------------

void learner::on(timer_tag tag, out& o) {
  notice_absence(o.now());
  follow_round_trips(o);
  if (tag == tidings_timer) {
    tidings_due_.reset();
    tell_settled(o);
    return;
  }
  if (tag == position_timer) {
    tell_position(o);
    set_position_timer(o.now() - news_at_ > news_fresh ? position_idle : position_every, o);
    revoke(o);
    return;
  }
  armed_ = false;
  if (behind())
    check_behind(o);
  else
    lag_.over();
  if (held_up() && !lag_.waits_for_sync(ledger_.next(), o.now())) {
    if (o.now() >= ask_at_) {
      ask(o);
      ask_every_ = watch_.trips().repeat_after(
          std::min(ask_every_ * 2, timers_.at_least(ask_every_max, watch_.patience())));
      ask_at_ = o.now() + ask_every_;
    }
    revoke(o);
  }
  barriers_.ask_again(o.now(), lanes_.members(), [&](std::uint64_t number, const std::vector<node_id>& whom) {
    query(number, whom, o);
  });
  arm(o);
}

void learner::arm(out& o) {
  if (armed_ || (!held_up() && barriers_.empty() && !behind()))
    return;
  armed_ = true;
  // At the latest when a lane is to be revoked: the others wait for that.
  const auto due = watch_.next_due();
  // A wide member is held up nearly all the time.
  const auto longest =
      watch_.wide() ? std::max(watch_.local_patience() / 4, quorum_trip_ / 16)
                    : timers_.at_least(std::max(tick, std::min(4 * watch_.round(), watch_.patience() / 4)),
                                       watch_.patience() / 4);
  const auto after =
      due && *due > o.now() ? std::clamp<duration>(*due - o.now(), tick_min, longest) : longest;
  tick_due_ = o.now() + after;
  o.set_timer(tick_timer, after);
}

void learner::set_position_timer(duration after, out& o) {
  position_due_ = o.now() + after;
  o.set_timer(position_timer, after);
}

void learner::notice_absence(time_point now) {
  const auto due = armed_ ? std::min(tick_due_, position_due_) : position_due_;
  if (now < due + absence_min)
    return;
  watch_.note_local_pause(now - due, now);
  slow_.note_local_pause(now - due, now);
  tick_due_ = std::max(tick_due_, now);
  position_due_ = std::max(position_due_, now);
}

// --- fast-forward --------------------------------------------------------------------------------

void learner::on(node_id from, const fast_forward& msg, out& o) {
  if (from != self_)
    return;
  generation_ = msg.generation;
  if (msg.at.value < ledger_.next()) {
    rare(o, msg.at.value < ledger_.past_from() ? "mencius learner: goes back behind what it remembers"
                                               : "mencius learner: goes back");
    o.note(severity::info,
           "rewinding from slot " + std::to_string(ledger_.next()) + " to " + std::to_string(msg.at.value));
  }
  // Of what was delivered a ledger that goes back may know nothing any more: its votes are counted anew.
  tallies_.drop_below(std::max(msg.at.value, ledger_.next()));
  ledger_.go_to(msg.at.value);
  lag_.over();
  slow_.nothing_waits();
  barriers_.void_asked();
  ask_later(o.now());
  Advanced over;
  over.set_slot(msg.at.value);
  o.send(self_, std::move(over));
  hear(msg.at.value, o);
  deliver(o);
  arm(o);
}

}  // namespace quorate::mencius
