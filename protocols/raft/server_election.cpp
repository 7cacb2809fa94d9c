// SPDX-License-Identifier: BSD-3-Clause
// How a member of `raft` comes to lead, and votes for others. Section 5.2; dissertation, sections 3.10, 6.2 and 9.6.
#include "protocols/raft/server.hpp"

#include "protocols/raft/timers.hpp"

#include <algorithm>

namespace quorate::raft {

void server::wait_anew(out& o) {
  waits_since_ = o.now();
  const auto shortest = election_timeout();
  const auto spread = std::max(options_.election_timeout_max - options_.election_timeout,
                               2 * account_->longest_round_trip(others_));
  patience_ = duration{o.prng().between(static_cast<std::uint64_t>(shortest.count()),
                                        static_cast<std::uint64_t>((shortest + spread).count()))};
  o.set_timer(election_timer, patience_);
}

void server::run_out_of_patience(out& o) {
  // After a restart, the round trips become known only once the wait has begun.
  if (const auto needed = account_->suspect_after({}, others_); leader_ != node_id{} && patience_ < needed)
    patience_ += needed;
  // It was not set anew each time that the leader was heard of.
  if (const auto left = waits_since_ + patience_ - o.now(); left > duration{}) {
    // A clock that is slow would ring too early for ever.
    o.set_timer(election_timer, std::max<duration>(left, std::chrono::milliseconds{1}));
    return;
  }
  handed_ = false;
  campaign(true, o);
}

void server::campaign(bool trial, out& o) {
  now_ = trial ? standing::asks : standing::candidate;
  lose_leader();
  votes_.clear();
  wait_anew(o);
  if (trial) {
    votes_.add(self_);
    if (quorum_.reached(votes_.size()))
      return campaign(false, o);
  } else {
    ++term_;
    ENSURE(term_ < terms_end, "raft: there are no more terms");
    voted_ = self_;
    save_vote(o);
    // The own vote counts like any other: once it is durable.
    Vote own;
    own.set_term(term_);
    own.set_granted(true);
    o.send(self_, std::move(own));
  }
  request_votes(others_, o);
  arm(o);
}

void server::request_votes(const std::vector<node_id>& of, out& o) {
  ask_votes_at_ = o.now() + account_->repeat_after(options_.resend_after, of);
  if (of.empty())
    return;
  RequestVote msg;
  msg.set_trial(now_ == standing::asks);
  msg.set_term(now_ == standing::asks ? term_ + 1 : term_);
  to_wire(log_.end(), msg.mutable_last());
  msg.set_handed(handed_);
  // Behind the save of the own vote: in this term nobody else may ever get it.
  o.send(of, std::move(msg));
}

bool server::loyal(time_point now) const {
  return now_ == standing::leader ||
         (leader_ != node_id{} && leader_heard_ && now - *leader_heard_ < election_timeout());
}

void server::on(node_id from, const RequestVote& msg, out& o) {
  if (msg.term() >= terms_end || from == self_)
    return;
  const auto current = up_to_date(from_wire(msg.last()), log_.end());
  Vote answer;
  answer.set_trial(msg.trial());
  answer.set_term(term_);
  if (msg.trial()) {
    answer.set_granted(msg.term() > term_ && current && !loyal(o.now()));
    if (answer.granted())
      answer.set_term(msg.term());
    // Commits us to nothing.
    o.send_now(from, std::move(answer));
    return;
  }
  if (msg.term() > term_) {
    // Who cannot hear the leader must not depose it.
    if (loyal(o.now()) && !msg.handed())
      return;
    adopt(msg.term(), o);
    answer.set_term(term_);
  }
  const auto free = voted_ == node_id{} || voted_ == from;
  if (msg.term() < term_ || !free || !current) {
    // A refusal commits us to nothing.
    o.send_now(from, std::move(answer));
    return;
  }
  if (voted_ != from) {
    voted_ = from;
    save_vote(o);
  }
  wait_anew(o);
  answer.set_granted(true);
  o.send(from, std::move(answer));
}

void server::on(node_id from, const Vote& msg, out& o) {
  if (!msg.granted()) {
    // A later term is known to somebody: no majority will follow in an earlier one.
    if (msg.term() > term_ && msg.term() < terms_end)
      adopt(msg.term(), o);
    return;
  }
  if (msg.trial() ? now_ != standing::asks || msg.term() != term_ + 1
                  : now_ != standing::candidate || msg.term() != term_)
    return;
  votes_.add(from);
  if (!quorum_.reached(votes_.size()))
    return;
  if (msg.trial())
    campaign(false, o);
  else
    lead(o);
}

void server::on(node_id from, const TimeoutNow& msg, out& o) {
  if (msg.term() != term_ || from != leader_ || now_ != standing::follower ||
      from_wire(msg.last()) != log_.end())
    return;
  o.note(severity::debug, "taking over leadership from " + text(from));
  handed_ = true;
  campaign(false, o);
}

void server::lead(out& o) {
  o.note(severity::info, "leads in term " + std::to_string(term_));
  o.count("raft_elections");
  o.set_level("raft_is_leader", 1);
  now_ = standing::leader;
  leader_ = self_;
  handed_ = false;
  durable_ = 0;
  ready_ = false;
  followers_.clear();
  for (const auto n : others_) {
    follower f;
    f.node = n;
    f.next = log_.last() + 1;
    f.heard = f.heard_directly = o.now();
    f.silence = resend_after(n);
    followers_.push_back(std::move(f));
  }
  overlaps_ = has_long_links();
  o.set_timer(election_timer, election_timeout());
  heartbeat_due_ = o.now() + options_.heartbeat;
  o.set_timer(heartbeat_timer, options_.heartbeat);
  // Section 5.4.2: what earlier leaders have left counts only with an entry of this term behind it.
  put({self_, boot_, ++batches_}, true, {}, o);
  for (auto& f : followers_)
    probe(f, o);
}

void server::check_quorum(out& o) {
  overlaps_ = has_long_links();
  const auto timeout = election_timeout();
  const auto heard =
      std::ranges::count_if(followers_, [&](const follower& f) { return o.now() - f.heard <= timeout; });
  if (!quorum_.reached(static_cast<std::size_t>(heard) + 1)) {
    o.note(severity::info, "lost contact with the majority");
    fall_back(o);
    return;
  }
  o.set_timer(election_timer, timeout);
}

}  // namespace quorate::raft
