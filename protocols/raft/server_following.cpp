// SPDX-License-Identifier: BSD-3-Clause
// How a member of `raft` takes the log of its leader. Section 5.3.
#include "protocols/raft/server.hpp"

#include "actors/rare.hpp"
#include "protocols/raft/log_rows.hpp"

#include <algorithm>

namespace quorate::raft {

bool server::hear_leader(node_id from, term of, out& o) {
  if (from == self_ || of >= terms_end)
    return false;
  if (of < term_) {
    refuse(from, 0, o);
    return false;
  }
  if (of > term_)
    adopt(of, o);
  ENSURE(now_ != standing::leader,
         "raft: " + text(self_) + " and " + text(from) + " both lead in term " + std::to_string(term_));
  if (now_ != standing::follower)
    fall_back(o);
  // One of the two has stood still, and the leader needs to know which.
  if (leader_ == from && o.now() - waits_since_ > options_.heartbeat + lost_time::pause_min) {
    lost_.watch(o.now());
    arm(o);
  }
  waits_since_ = o.now();
  leader_heard_ = o.now();
  if (leader_ != from) {
    leader_ = from;
    // All that is committed stands in the log of whoever is elected. Section 5.4.
    matched_ = commit_;
    leader_commit_ = 0;
    hand_all(o);
  }
  return true;
}

void server::refuse(node_id to, place before, out& o) {
  auto last = log_.last();
  if (before > 0 && before <= last) {
    // Past all of the term that is another one there: not one by one.
    last = before - 1;
    const auto wrong = log_.term_at(before);
    while (last > commit_ && log_.term_at(last) == wrong)
      --last;
  }
  Refused msg;
  msg.set_term(term_);
  msg.set_before(before);
  msg.set_last(last);
  detours_.send(to, std::move(msg), o);
}

bool server::fits(const position& before) const {
  return before.at <= std::max(commit_, matched_) || log_.term_at(before.at) == before.of;
}

void server::on(node_id from, const with_payload<Append>& msg, out& o) {
  if (!hear_leader(from, msg.head.term(), o))
    return;
  const auto before = from_wire(msg.head.before());
  if (!fits(before)) {
    // What is missing may have been overtaken: long messages take longer.
    if (before.at > log_.last() && !msg.head.urgent())
      keep_early(msg, o);
    else
      refuse(from, before.at, o);
    return;
  }
  take(msg, o);
  take_early(o);
  Appended answer;
  answer.set_term(term_);
  answer.set_match(matched_);
  detours_.send(from, std::move(answer), o);
  leader_commit_ = std::max<place>(leader_commit_, msg.head.commit());
  commit_to(std::min(leader_commit_, matched_), o);
}

void server::take(const with_payload<Append>& msg, out& o) {
  const auto before = from_wire(msg.head.before());
  matched_ = std::max({matched_, before.at, commit_});
  if (msg.head.entry_term() == 0 || before.at + 1 <= matched_)
    return;
  const auto p = before.at + 1;
  if (!msg.head.noop() && msg.body.empty())
    return;  // no batch: no entry
  // A log is cut only where it contradicts: a late message says nothing of what came after it.
  if (log_.has(p) && log_.at(p).of != msg.head.entry_term())
    cut(p, o);
  if (!log_.has(p))
    store({msg.head.entry_term(), quorate::from_wire(msg.head.batch()), msg.head.noop()}, msg.body, o);
  matched_ = p;
}

void server::keep_early(const with_payload<Append>& msg, out& o) {
  // It would take the place of the entry that follows.
  if (msg.head.entry_term() == 0)
    return;
  if (!early_.empty() && (early_.size() >= limits_.ahead_max || early_bytes_ >= limits_.ahead_bytes_max)) {
    rare(o, "raft: no room for an entry that has overtaken others");
    return;
  }
  if (early_.emplace(msg.head.before().place(), msg).second)
    early_bytes_ += msg.body.size();
}

void server::take_early(out& o) {
  while (!early_.empty() && early_.begin()->first <= matched_) {
    const auto next = std::move(early_.begin()->second);
    early_.erase(early_.begin());
    early_bytes_ -= next.body.size();
    take(next, o);
  }
}

void server::store(entry e, payload body, out& o) {
  const auto p = log_.last() + 1;
  if (e.noop)
    o.save(rows::entry_key(p), rows::value(e));
  else
    o.save(rows::entry_key(p), rows::value(e), {e.id, body});
  log_.append(e, std::move(body));
}

void server::cut(place from, out& o) {
  ENSURE(from > commit_, "raft: " + text(self_) + " would cut what is committed, at " + std::to_string(from));
  rare(o, "raft: cuts its log");
  log_.cut(from);
  o.erase(rows::entry_key(from), rows::entries_end());
}

void server::on(node_id from, const Heartbeat& msg, out& o) {
  take_heartbeat(from, {}, msg, o);
}

void server::take_heartbeat(node_id from, node_id relay, const Heartbeat& msg, out& o) {
  if (!hear_leader(from, msg.term(), o))
    return;
  if (msg.round() > 0) {
    Heard answer;
    answer.set_term(term_);
    answer.set_round(msg.round());
    answer.set_slow(!lost_.steady(o.now()) || o.now() < rests_until_);
    // Says only that no later term was heard of before: that holds whatever is lost with this process.
    // It returns on the heartbeat's route, so that the leader learns which routes work.
    if (relay == node_id{})
      o.send_now(from, std::move(answer));
    else
      o.send_now(relay, detours_.wrap(from, std::move(answer)));
    follow_detour(node_id{msg.via()}, o);
  }
  // Up to there our logs are the same: the leader has heard it from us, perhaps before we started anew.
  const auto same = std::min<place>(msg.commit(), log_.last());
  matched_ = std::max(matched_, same);
  take_early(o);
  commit_to(same, o);
}

void server::on(node_id from, const Forgotten& msg, out& o) {
  if (!hear_leader(from, msg.term(), o))
    return;
  if (log_.last() >= msg.floor())
    refuse(from, 0, o);  // brought up since
  else
    complain(o);
}

}  // namespace quorate::raft
