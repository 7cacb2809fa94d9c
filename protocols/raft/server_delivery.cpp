// SPDX-License-Identifier: BSD-3-Clause
// What a member of `raft` does with what is committed: delivery, barriers, and what lies below the log.
#include "protocols/raft/server.hpp"

#include "actors/rare.hpp"
#include "protocols/raft/log_rows.hpp"

#include <algorithm>

namespace quorate::raft {

void server::commit_to(place upto, out& o) {
  if (upto <= commit_)
    return;
  commit_ = upto;
  deliver(o);
}

void server::deliver(out& o) {
  if (delivered_ >= commit_ || reading_)
    return;
  while (delivered_ < commit_) {
    if (delivered_ < log_.floor().at) {
      complain(o);
      break;
    }
    auto body = log_.body(delivered_ + 1);
    if (!body) {
      reading_ = true;
      read(self_, delivered_ + 1, o);
      break;
    }
    deliver_one(std::move(*body), o);
  }
  finish_barriers(o);
  fill_window(o);
}

/// The next entry. \pre it is committed, and has these bytes
void server::deliver_one(payload body, out& o) {
  const auto& e = log_.at(++delivered_);
  if (e.id.node == self_ && e.id.boot == boot_)
    open_.erase(e.id.number);
  if (!e.noop)
    // A majority has it on disk: our own saves need not be done.
    o.send_now(self_, delivered{batch{e.id, std::move(body)}, cursor_of({delivered_, e.of}), generation_});
}

void server::complain(out& o) {
  if (o.now() < complain_at_)
    return;
  complain_at_ = o.now() + complain_every;
  rare(o, "raft: is too far behind");
  o.note(severity::debug,
         "too far behind at entry " + std::to_string(delivered_) + ": catching up through sync");
  o.send_now(self_, fell_behind{});  // a call for help
}

void server::on(node_id from, const fast_forward& msg, out& o) {
  if (from != self_)
    return;
  const auto at = position_of(msg.at);
  // Somebody was elected in that term: whatever we have promised in an earlier one is void.
  if (at.of > term_)
    adopt(at.of, o);
  generation_ = msg.generation;
  if (at.at < delivered_)
    rare(o, "raft: goes back");
  settle(at, o);
  delivered_ = at.at;
  reading_ = false;
  barriers_.void_asked();
  // Whether ours are among what is skipped the leader may know.
  for (auto& [number, b] : open_)
    if (b.placed == 0)
      b.repeat_at = o.now();
  drop_delivered();
  deliver(o);
  finish_barriers(o);
  fill_window(o);
}

/// All up to there is committed, and the replica has it.
void server::settle(const position& at, out& o) {
  if (at.at <= log_.floor().at)
    return;
  if (log_.term_at(at.at) == at.of) {
    commit_ = std::max(commit_, at.at);
    return;
  }
  ENSURE(at.at > commit_ && now_ != standing::leader,
         "raft: " + text(self_) + " has another entry at " + std::to_string(at.at) + " than was committed");
  // What stands behind it was never committed; what stands before it a majority has without us.
  rare(o, "raft: begins its log anew");
  log_.begin_at(at);
  o.save(std::string{rows::floor_key}, rows::value(at));
  o.erase(rows::entry_key(0), rows::entries_end());
  commit_ = at.at;
  if (leader_ == node_id{})
    return;
  matched_ = at.at;
  take_early(o);
  refuse(leader_, 0, o);  // it has to know where we go on
}

void server::on(node_id from, const forget& msg, out& o) {
  const auto upto = std::min(position_of(msg.at).at, delivered_);
  if (from != self_ || !log_.has(upto))
    return;
  log_.forget(upto);
  o.save(std::string{rows::floor_key}, rows::value(log_.floor()));
  o.erase(rows::entry_key(0), rows::entry_key(upto + 1));
}

// --- barriers ------------------------------------------------------------------------------------

void server::on(node_id from, const barrier& msg, out& o) {
  if (from != self_)
    return;
  if (const auto number = barriers_.open(msg.id, msg.keep_from, o.now()))
    ask_leader(*number, o);
  arm(o);
}

void server::ask_leader(std::uint64_t number, out& o) {
  if (leader_ == self_) {
    rounds_.ask({self_, boot_.value, number});
    return begin_round(o);
  }
  if (leader_ == node_id{})
    return;  // it is asked when there is one
  ReadIndex msg;
  msg.set_token(number);
  msg.set_boot(boot_.value);
  detours_.send_now(leader_, std::move(msg), o);  // a question
}

void server::on(node_id from, const ReadIndex& msg, out& o) {
  if (now_ != standing::leader)
    return;
  rounds_.ask({from, msg.boot(), msg.token()});
  begin_round(o);
}

void server::begin_round(out& o) {
  // Before its own entry is committed a leader does not know how far earlier ones have come.
  if (!ready_ || !rounds_.begin(overlaps_ ? open_barriers::overlapping_max * members_.size() : 1, commit_))
    return;
  answer(rounds_.heard(self_, rounds_.round(), quorum_), o);
  heartbeat(o);
}

void server::answer(const std::vector<read_rounds::question>& list, out& o) {
  for (const auto& q : list) {
    ReadAt msg;
    msg.set_token(q.token);
    msg.set_boot(q.boot);
    // Either is late enough. A distant follower would wait long for what was committed during the round.
    msg.set_commit(overlaps_ ? q.commit : commit_);
    detours_.send_now(q.from, std::move(msg), o);  // durable with a majority
  }
}

void server::on(node_id from, const ReadAt& msg, out& o) {
  // Tokens start anew with each boot: an answer to an earlier one says nothing about now.
  if (msg.boot() != boot_.value)
    return;
  if (barriers_.answered(msg.token(), from, msg.commit() + 1))
    finish_barriers(o);
}

void server::finish_barriers(out& o) {
  for (const auto& id : barriers_.reached(delivered_ + 1))
    o.send_now(self_, reached{id});  // rests on what a majority has
}

}  // namespace quorate::raft
