// SPDX-License-Identifier: BSD-3-Clause
// How a leader brings its log to the others, and counts. Sections 5.3 and 5.4.2; dissertation, section 10.2.1.
#include "protocols/raft/server.hpp"

#include "actors/rare.hpp"
#include "protocols/raft/timers.hpp"

#include <algorithm>

namespace quorate::raft {

follower* server::follower_of(node_id n) {
  const auto found = std::ranges::find(followers_, n, &follower::node);
  return found == followers_.end() ? nullptr : &*found;
}

place server::put(const batch_id& id, bool noop, payload body, out& o) {
  store({term_, id, noop}, std::move(body), o);
  if (!timed_)
    timed_ = timed_entry{log_.last(), o.now()};
  // Our own copy counts like any other: once it is durable. The others save theirs meanwhile.
  Appended own;
  own.set_term(term_);
  own.set_match(log_.last());
  o.send(self_, std::move(own));
  for (auto& f : followers_)
    send_more(f, o);
  arm(o);
  return log_.last();
}

bool server::may_send(const follower& f) const {
  return !f.probing && f.next <= log_.last() &&
         (f.sizes.empty() || (f.sizes.size() < limits_.ahead_max && f.bytes < limits_.ahead_bytes_max));
}

void server::send_more(follower& f, out& o) {
  while (!f.reading && may_send(f)) {
    if (f.next <= log_.floor().at) {
      f.probe(f.next);
      return probe(f, o);
    }
    auto body = log_.body(f.next);
    if (!body) {
      f.reading = true;
      return read(f.node, f.next, o);
    }
    send_entry(f, std::move(*body), o);
  }
}

/// What the follower is told of the place that is next for it, and of the one before.
Append server::next_for(const follower& f, bool entry_too) const {
  Append head;
  head.set_term(term_);
  to_wire({f.next - 1, *log_.term_at(f.next - 1)}, head.mutable_before());
  head.set_commit(std::min(commit_, entry_too ? f.next : f.next - 1));
  if (entry_too) {
    const auto& e = log_.at(f.next);
    head.set_entry_term(e.of);
    quorate::to_wire(e.id, head.mutable_batch());
    head.set_noop(e.noop);
  }
  return head;
}

void server::send_entry(follower& f, payload body, out& o) {
  with_payload<Append> msg{next_for(f, true), std::move(body)};
  f.told = std::max<place>(f.told, msg.head.commit());
  if (!f.waits())
    f.repeat_at = o.now() + f.silence;
  f.sent(log_.at(f.next).size);
  // Needs no save of our own first: it is counted only when that is done, and the term was saved before the votes.
  detours_.send_now(f.node, std::move(msg), o);
}

void server::probe(follower& f, out& o) {
  f.repeat_at = o.now() + f.silence;
  if (f.next <= log_.floor().at) {
    Forgotten msg;
    msg.set_term(term_);
    msg.set_floor(log_.floor().at);
    // The floor was saved before anything was forgotten, and whoever needs it is told again.
    detours_.send_now(f.node, std::move(msg), o);
    return;
  }
  // An entry without bytes costs nothing.
  with_payload<Append> msg{next_for(f, log_.has(f.next) && log_.at(f.next).noop), {}};
  msg.head.set_urgent(true);
  detours_.send_now(f.node, std::move(msg), o);  // as above
}

void server::repeat(follower& f, out& o) {
  f.silence = std::min(f.silence * 2, std::max(silence_max, 3 * account_->round_trip(f.node)));
  f.repeat_at = o.now() + f.silence;
  if (!f.probing) {
    if (!f.gate.opens(*account_, detours_.first_hop(f.node)))
      return;
    f.probe(f.match + 1);
  }
  probe(f, o);
}

void server::on(node_id from, const Appended& msg, out& o) {
  if (now_ != standing::leader || msg.term() != term_)
    return;
  const auto upto = std::min<place>(msg.match(), log_.last());
  if (from == self_) {
    durable_ = std::max(durable_, upto);
    time_own_disk(o.now());
    return count(o);
  }
  auto* const f = follower_of(from);
  if (f == nullptr)
    return;
  f->heard = o.now();
  if (f->acknowledge(upto)) {
    f->silence = resend_after(from);
    f->repeat_at = o.now() + f->silence;
    f->gate = {};
    count(o);
  }
  send_more(*f, o);
  tell_commit(o);
  if (leaving_)
    hand_over(o);
}

void server::on(node_id from, const Refused& msg, out& o) {
  if (msg.term() > term_ && msg.term() < terms_end)
    return adopt(msg.term(), o);
  auto* const f = follower_of(from);
  if (f == nullptr || msg.term() != term_)
    return;
  f->heard = o.now();
  // Of the message that has gone out last: others say nothing new. Without one: a log that begins anew.
  if (msg.before() == 0 ? !f->probing : f->probing ? msg.before() + 1 != f->next : msg.before() <= f->match)
    return;
  auto next = std::min<place>(msg.last(), log_.last()) + 1;
  if (msg.before() > 0)
    next = std::min<place>(next, msg.before());
  f->probe(std::max(next, f->match + 1));
  probe(*f, o);
  arm(o);
}

void server::on(node_id from, const Heard& msg, out& o) {
  take_heard(from, {}, msg, o);
}

void server::take_heard(node_id from, node_id relay, const Heard& msg, out& o) {
  auto* const f = follower_of(from);
  if (f == nullptr || msg.term() != term_)
    return;
  f->heard = o.now();
  f->slow = msg.slow();
  note_route(*f, relay, o);
  answer(rounds_.heard(from, msg.round(), quorum_), o);
  begin_round(o);
}

void server::heartbeat(out& o) {
  if (o.now() - std::exchange(heartbeat_due_, o.now() + options_.heartbeat) > lost_time::pause_min) {
    lost_.watch(o.now());
    arm(o);
  }
  o.set_timer(heartbeat_timer, options_.heartbeat);
  for (auto& f : followers_) {
    choose_relay(f, o);
    Heartbeat msg;
    msg.set_term(term_);
    msg.set_commit(std::min(commit_, f.match));
    msg.set_round(rounds_.round());
    f.told = std::max<place>(f.told, msg.commit());
    // What is committed is durable with a majority, and the term was saved before the votes.
    if (const auto relay = detours_.via(f.node); relay != node_id{}) {
      msg.set_via(relay.value);
      o.send_now(relay, detours_.wrap(f.node, msg));
    }
    o.send_now(f.node, std::move(msg));
  }
}

void server::count(out& o) {
  std::vector<place> durable{durable_};
  for (const auto& f : followers_)
    durable.push_back(f.match);
  const auto upto = reached_by(quorum_.size(), durable);
  // Section 5.4.2: of earlier terms nothing is counted; it is committed with what stands behind it.
  if (upto <= commit_ || log_.term_at(upto) != term_)
    return;
  commit_to(upto, o);
  time_own_disk(o.now());
  tell_commit(o);
  if (!ready_)
    take_office(o);
}

/// A heartbeat commits only acknowledged entries, which costs a distant follower a second round trip. An empty
/// Append can follow the entries at once, because the follower checks that it has them.
bool server::announce_commit(follower& f, out& o) {
  const auto upto = std::min(commit_, f.next - 1);
  if (f.probing || f.next <= log_.floor().at || upto <= std::max({f.match, f.told, f.announced}))
    return false;
  f.announced = upto;
  detours_.send_now(f.node, with_payload<Append>{next_for(f, false), {}}, o);  // as in a heartbeat
  return true;
}

void server::tell_commit(out& o) {
  for (auto& f : followers_) {
    if (overlaps_ && announce_commit(f, o))
      continue;
    const auto upto = std::min(commit_, f.match);
    if (upto <= f.told)
      continue;
    f.told = upto;
    Heartbeat msg;
    msg.set_term(term_);
    msg.set_commit(upto);
    detours_.send_now(f.node, std::move(msg), o);  // as in a heartbeat
  }
}

void server::take_office(out& o) {
  ready_ = true;
  hand_all(o);
  for (auto& one : std::exchange(held_, {}))
    if (!log_.find(one.id))
      put(one.id, false, std::move(one.body), o);
  begin_round(o);
  fill_window(o);
}

void server::on(node_id from, const step_aside& msg, out& o) {
  if (from != self_)
    return;
  if (now_ != standing::leader || others_.empty()) {
    o.send_now(self_, stepped_aside{msg.id});  // there is nothing to wait for
    return;
  }
  leaving_ = msg.id;
  resigning_ = false;
  leaving_until_ = o.now() + election_timeout();
  hand_over(o);
  arm(o);
}

void server::time_own_disk(time_point now) {
  if (!timed_)
    return;
  // With equal disks an entry waits for two syncs here at most, and for one at least at the followers.
  if (!timed_->late_from && commit_ >= timed_->at)
    timed_->late_from = now + 2 * (now - timed_->stored) + tick / 2;
  if (timed_->late_from && now > *timed_->late_from)
    lost_.add(now - std::exchange(timed_->stored, now), now);
  if (durable_ >= timed_->at)
    timed_.reset();
}

void server::resign_if_slow(out& o) {
  if (!lost_.slow() || leaving_)
    return;
  resigning_ = true;
  if (std::ranges::none_of(followers_, [&](const follower& f) {
        return may_succeed(f) && f.match >= commit_ && o.now() - f.heard <= election_timeout();
      }))
    return;
  o.note(severity::info, "this node's CPU or disk is slower than a follower's: transferring leadership");
  leaving_ = token{};
  leaving_until_ = o.now() + 2 * election_timeout();
  hand_over(o);
}

bool server::may_succeed(const follower& f) const {
  return detours_.via(f.node) == node_id{} && !(resigning_ && f.slow);
}

void server::end_leaving(out& o) {
  if (const auto asked = std::exchange(leaving_, std::nullopt); asked && !resigning_)
    o.send_now(self_, stepped_aside{*asked});  // promises nothing
}

void server::hand_over(out& o) {
  const auto next = std::ranges::find_if(
      followers_, [&](const follower& f) { return f.match == log_.last() && may_succeed(f); });
  if (next == followers_.end())
    return;
  TimeoutNow msg;
  msg.set_term(term_);
  to_wire(log_.end(), msg.mutable_last());
  o.send_now(next->node, std::move(msg));  // only asks for a candidacy
}

}  // namespace quorate::raft
