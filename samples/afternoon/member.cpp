// SPDX-License-Identifier: BSD-3-Clause
#include "member.hpp"

#include <quorate/plugins.hpp>

#include <algorithm>

using namespace quorate;

namespace afternoon {

namespace {

using namespace std::chrono_literals;

constexpr timer_tag next_timer{1};
constexpr timer_tag beat_timer{2};
constexpr duration beat = 50ms;
constexpr duration head_start = 2ms;   // for each member before us; longer than a message takes
constexpr unsigned doublings_max = 6;  // of our patience
constexpr slot ahead_max = 64;         // decided slots that are kept until those before them are known
constexpr std::string_view floor_key = "f";

std::string key_of(slot s) {
  return 's' + ordered_key(s);
}

with_payload<Chosen> chosen(slot s, const batch& what) {
  with_payload<Chosen> msg;
  msg.head.set_slot(s);
  to_wire(what.id, msg.head.mutable_id());
  msg.head.set_empty(what.is_noop());
  return msg;
}

}  // namespace

status read_options(const std::map<std::string, std::string>& from, duration& patience) {
  return read_number_options("afternoon", {{"patience_ms", 5, 10'000, milliseconds_into(patience)}}, from);
}

member::member(const protocol_context& context)
    : self_(context.self), boot_(context.boot), members_(context.ids()), quorum_(members_.size()),
      next_(context.start.value + 1), batches_(context.batches_before()), barriers_(quorum_) {
  const auto wrong = read_options(context.options, patience_);
  ENSURE(!wrong, wrong->message);
  place_ = static_cast<std::size_t>(std::ranges::find(members_, self_) - members_.begin());
}

// --- what is saved -------------------------------------------------------------------------------

void member::save(slot s, out& o) const {
  const auto& r = slots_.at(s);
  std::string row;
  put_ballot(row, r.promised);
  put_ballot(row, r.voted);
  put_batch_id(row, r.what.id);
  if (r.what.is_noop())
    o.save(key_of(s), std::move(row));
  else
    o.save(key_of(s), std::move(row), {r.what.id, r.what.body});
}

void member::recover(const journal_view& saved) {
  if (const auto row = saved.get(floor_key))
    floor_ = highest_ = number_in(*row, "afternoon: the saved floor cannot be read");
  saved.scan(key_of(0), {}, [&](journal_row&& row) {
    byte_reader key{std::string_view{row.key}.substr(1)};
    byte_reader in{row.value};
    const auto s = key.big<slot>();
    auto& r = slots_[s];
    r.promised = take_ballot(in);
    r.voted = take_ballot(in);
    r.what.id = take_batch_id(in);
    ENSURE(key.ok() && in.ok() && in.at_end(), "afternoon: a saved slot cannot be read");
    if (row.batch)
      r.what.body = std::move(row.batch->body);
    if (r.voted != ballot{})
      highest_ = std::max(highest_, s);
    return true;
  });
}

void member::on(node_id, const forget& msg, out& o) {
  if (msg.at.value <= floor_)
    return;
  floor_ = msg.at.value;
  o.save(std::string{floor_key}, number_row(floor_));
  o.erase(key_of(0), key_of(floor_ + 1));
  slots_.erase(slots_.begin(), slots_.upper_bound(floor_));
}

// --- whose turn it is ----------------------------------------------------------------------------

void member::start(out& o) {
  o.set_timer(beat_timer, beat);
  see_to_next(o);
}

bool member::wanted() const {
  return !queue_.empty() || !tried_.empty() || highest_ >= next_;
}

void member::see_to_next(out& o) {
  if (waits_ || !wanted())
    return;
  // Who has commands goes first, in turns, so that two rarely begin at once. Who only misses a slot leaves it to them.
  const auto before_us = (place_ + members_.size() - next_ % members_.size()) % members_.size();
  if (queue_.empty())
    wait(patience_, 3 * patience_, o);
  else
    wait(before_us * head_start, before_us * head_start, o);
}

void member::wait(duration least, duration most, out& o) {
  waits_ = true;
  const auto between =
      o.prng().between(static_cast<std::uint64_t>(least.count()), static_cast<std::uint64_t>(most.count()));
  o.set_timer(next_timer, duration{between});
}

void member::on(timer_tag tag, out& o) {
  if (tag == next_timer) {
    waits_ = false;
    if (wanted())
      begin(o);
    return;
  }
  // Nobody else says that a slot was decided while this member, or another one, was away.
  Tell msg;
  msg.set_highest(highest_);
  o.send(members_, std::move(msg));
  barriers_.ask_again(o.now(), members_,
                      [&](std::uint64_t number, const auto& whom) { ask(number, whom, o); });
  o.set_timer(beat_timer, beat);
}

// --- a ballot ------------------------------------------------------------------------------------

void member::begin(out& o) {
  // It is tried again, with a higher ballot, whatever was lost. The random part ends duels.
  const auto patience = patience_ * (1U << std::min(tries_++, doublings_max));
  wait(patience, 3 * patience, o);
  if (next_ <= floor_)
    return o.send(self_, fell_behind{});
  // Promised to ourselves, and saved, before anybody hears of it: a ballot is never used again, not even after a restart.
  auto& r = slots_[next_];
  r.promised = {std::max(r.promised, in_the_way_).round + 1, self_};
  save(next_, o);
  attempt_ = attempt{r.promised, false, {}, {}, {}};
  Prepare msg;
  msg.set_slot(next_);
  to_wire(r.promised, msg.mutable_ballot());
  o.send(members_, std::move(msg));
}

bool member::counts(node_id from, slot s, const ballot& at, out& o) {
  if (s <= floor_) {
    Forgotten msg;
    msg.set_floor(floor_);
    o.send(from, std::move(msg));
    return false;
  }
  const auto& r = slots_[s];
  if (r.decided) {
    auto msg = chosen(s, r.what);
    msg.body = r.what.body;
    o.send(from, std::move(msg));
    return false;
  }
  if (at < r.promised) {
    Refused msg;
    msg.set_slot(s);
    to_wire(r.promised, msg.mutable_promised());
    o.send(from, std::move(msg));
    return false;
  }
  return true;
}

void member::on(node_id from, const Prepare& msg, out& o) {
  const auto s = msg.slot();
  const auto at = from_wire(msg.ballot());
  if (!counts(from, s, at, o))
    return;
  auto& r = slots_[s];
  if (at > r.promised) {
    r.promised = at;
    save(s, o);
  }
  with_payload<Promise> answer{{}, r.what.body};
  answer.head.set_slot(s);
  *answer.head.mutable_ballot() = msg.ballot();
  to_wire(r.voted, answer.head.mutable_voted());
  to_wire(r.what.id, answer.head.mutable_id());
  o.send(from, std::move(answer));
  // The other member needs a round trip to finish, which may take longer than the initial patience.
  const auto patience = patience_ * (1U << std::min(tries_, doublings_max));
  if (s == next_ && from != self_)
    wait(patience, 3 * patience, o);
}

void member::on(node_id from, const with_payload<Promise>& msg, out& o) {
  if (!attempt_ || attempt_->voting || msg.head.slot() != next_ ||
      from_wire(msg.head.ballot()) != attempt_->at)
    return;
  auto& a = *attempt_;
  if (const auto voted = from_wire(msg.head.voted()); voted > a.best) {
    a.best = voted;
    a.what = {from_wire(msg.head.id()), msg.body};
  }
  a.heard.add(from);
  if (!quorum_.reached(a.heard.size()))
    return;
  // The highest vote may have been chosen: only where there is none, the slot is free.
  if (a.best == ballot{})
    a.what = own_batch();
  a.voting = true;
  a.heard.clear();
  with_payload<Accept> call{{}, a.what.body};
  call.head.set_slot(next_);
  to_wire(a.at, call.head.mutable_ballot());
  to_wire(a.what.id, call.head.mutable_id());
  o.send(members_, std::move(call));
}

batch member::own_batch() {
  // Somebody may have voted for the one that was tried before: no other one may hold its commands.
  if (tried_.empty()) {
    own_ = {{self_, boot_, ++batches_}, {}};
    if (!queue_.empty()) {
      tried_ = queue_.take_batch();
      own_.body = encode(tried_);
    }
  }
  return own_;
}

void member::on(node_id from, const with_payload<Accept>& msg, out& o) {
  const auto s = msg.head.slot();
  const auto at = from_wire(msg.head.ballot());
  if (!counts(from, s, at, o))
    return;
  auto& r = slots_[s];
  if (r.voted != at) {
    r.promised = r.voted = at;
    r.what = {from_wire(msg.head.id()), msg.body};
    highest_ = std::max(highest_, s);
    save(s, o);
  }
  Accepted answer;
  answer.set_slot(s);
  *answer.mutable_ballot() = msg.head.ballot();
  o.send(from, std::move(answer));
  see_to_next(o);
}

void member::on(node_id from, const Accepted& msg, out& o) {
  if (!attempt_ || !attempt_->voting || msg.slot() != next_ || from_wire(msg.ballot()) != attempt_->at)
    return;
  attempt_->heard.add(from);
  if (!quorum_.reached(attempt_->heard.size()))
    return;
  auto& r = slots_[next_];
  r.what = attempt_->what;
  r.decided = true;
  // A majority has saved it: nothing of our own has to be.
  o.send_now(members_, chosen(next_, r.what));
  deliver(o);
}

void member::on(node_id, const Refused& msg, out&) {
  // Counts for later slots, too: who has many to catch up with would be refused once in each.
  in_the_way_ = std::max(in_the_way_, from_wire(msg.promised()));
}

// --- what is decided -----------------------------------------------------------------------------

void member::on(node_id, const with_payload<Chosen>& msg, out& o) {
  const auto s = msg.head.slot();
  const auto id = from_wire(msg.head.id());
  highest_ = std::max(highest_, s);
  if (s >= next_ && s < next_ + ahead_max && s > floor_) {
    auto& r = slots_[s];
    r.decided = r.what.id == id || !msg.body.empty() || msg.head.empty();
    if (r.decided && r.what.id != id)
      r.what = {id, msg.body};
  }
  deliver(o);
}

void member::turn_to(slot s) {
  next_ = s;
  attempt_.reset();
  tries_ = 0;
  waits_ = false;
}

void member::deliver(out& o) {
  for (auto it = slots_.find(next_); it != slots_.end() && it->second.decided; it = slots_.find(next_)) {
    const auto& what = it->second.what;
    if (what.id != own_.id)
      queue_.put_back(std::move(tried_), false);
    tried_.clear();
    // As above: a majority has saved it.
    if (!what.is_noop())
      o.send_now(self_, delivered{what, cursor{next_}, generation_});
    turn_to(next_ + 1);
  }
  for (const auto& id : barriers_.reached(next_))
    o.send(self_, reached{id});
  see_to_next(o);
}

void member::on(node_id, const Forgotten& msg, out& o) {
  highest_ = std::max(highest_, msg.floor());
  if (msg.floor() >= next_)
    o.send(self_, fell_behind{});
}

void member::on(node_id, const fast_forward& msg, out& o) {
  generation_ = msg.generation;
  // Whether they were ordered is not known any more: they cannot be taken back.
  queue_.put_back(std::move(tried_), true);
  tried_.clear();
  turn_to(msg.at.value + 1);
  barriers_.void_asked();
  deliver(o);
}

// --- the replica's wishes ------------------------------------------------------------------------

void member::on(node_id, const propose& msg, out& o) {
  for (const auto& c : msg.commands)
    queue_.push({c, false});
  see_to_next(o);
}

void member::on(node_id from, const withdraw_proposal& msg, out& o) {
  // Rests on nothing that is saved, and the client's deadline does not wait for a disk.
  o.send_now(from, queue_.take_back(msg, [&](const auto& has_left) { has_left(tried_); }));
}

void member::on(node_id from, const step_aside& msg, out& o) {
  o.send_now(from, stepped_aside{msg.id});  // nobody waits for a member as such
}

void member::on(node_id, const barrier& msg, out& o) {
  if (const auto number = barriers_.open(msg.id, o.now()))
    ask(*number, members_, o);
}

void member::ask(std::uint64_t number, const std::vector<node_id>& whom, out& o) {
  Ask msg;
  msg.set_number(number);
  msg.set_boot(boot_.value);
  o.send(whom, std::move(msg));
}

void member::on(node_id from, const Ask& msg, out& o) {
  Tell answer;
  answer.set_number(msg.number());
  answer.set_boot(msg.boot());
  answer.set_highest(highest_);
  o.send(from, std::move(answer));
}

void member::on(node_id from, const Tell& msg, out& o) {
  highest_ = std::max(highest_, msg.highest());
  if (msg.boot() == boot_.value)
    static_cast<void>(barriers_.answered(msg.number(), from, msg.highest() + 1));
  deliver(o);
}

}  // namespace afternoon
