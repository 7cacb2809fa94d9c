// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/edges/edge.hpp"

#include "actors/ensure.hpp"
#include "actors/limits.hpp"
#include "runtime/messages/lag_errors.hpp"
#include "runtime/messages/opening_nonce.hpp"
#include "runtime/messages/query_notice.hpp"
#include "runtime/shards/pool_views.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr timer_tag deadlines{1};
constexpr timer_tag opening{2};
constexpr duration resolution = 5ms;  // of deadlines
constexpr duration open_again = 500ms;

const payload not_ordered_in_time{"the command could not be ordered by its deadline (is a majority of the "
                                  "members up?); it was not and will "
                                  "not be executed"};
const payload not_read_in_time{
    "the read could not be confirmed by its deadline (is a majority of the members up?); it may also have "
    "waited for a slow command, which `quorate doctor` reports"};
const payload behind_slow_batch{"the request waited until its deadline for a slow command or disk, which "
                                "`quorate doctor` reports; it was not and will not be executed"};
const payload no_cluster_yet{
    "this node has not joined a cluster yet; the request was not and will not be executed"};
const payload nobody_knows{
    "the deadline has passed; the command may or may not have been executed, and may still be"};
const payload removed_meanwhile{
    "this node has been removed from the cluster; the command may or may not have been executed"};
const payload nobody_has_a_majority{
    "neither this node nor its reachable peers can reach a majority of the members; the request was not and "
    "will not be executed (use wait=true to wait until the deadline)"};
const payload no_room{
    "fewer than a majority of the members have free disk space above the reserve; the "
    "command was not and will not be executed (delete data and compact, or add disk space)"};
/// The number of a service, which a gateway has put in front of the body, does not count.
const payload too_long{"a command is limited to " + std::to_string(limits::command_bytes_max) +
                       " bytes and its key to " + std::to_string(limits::key_bytes_max)};
const payload full{"too many pending requests on this node; the command was not executed"};

}  // namespace

void edge::start(out& o) {
  open_session(o);
  o.set_timer(opening, open_again);
}

void edge::open_session(out& o) {
  // A nonce that no other edge, boot or attempt has.
  auto request = pending_writes::session::opening(edge_nonce(self_, boot_, openings_));
  if (avoids_own_replica())
    o.send_now(self_, route{{std::move(request)}, {}});
  else
    o.send_now(self_, submission{{std::move(request)}});
}

void edge::reply(client_replies& replies, token id, errc code, payload body) {
  ENSURE(unanswered_ > 0, "a request is answered twice");
  --unanswered_;
  replies.list.push_back({id, code, std::move(body)});
}

errc edge::in_vain() const {
  return founded_ ? errc::no_quorum : errc::not_founded;
}

payload edge::why_late(const payload& usual) const {
  if (may_.majority_lost)
    return usual;
  if (may_.lag.pace != member_pace::current)
    return lag_errors::lagging(may_.lag.lag);
  if (may_.lag.queue_delay > duration{})
    return lag_errors::overload(may_.lag.queue_delay);
  return may_.lag.lag > duration{} ? behind_slow_batch : usual;
}

void edge::flush(client_replies& replies, node_id self, out& o) const {
  // send_now, as everywhere here: an edge saves nothing.
  // Otherwise the router does it, because an edge cannot reach the replica of a shard.
  if (!has_shard_roles_)
    return_to_couriers(replies.list, self, o);
  router_replies for_router;
  planner_replies for_planner;
  if (has_shard_roles_)
    std::erase_if(replies.list, [&](const client_reply& one) {
      const auto to = edge_of(one.id);
      if (to == router_edge)
        for_router.list.push_back(one);
      else if (to == planner_edge)
        for_planner.list.push_back(one);
      return to == router_edge || to == planner_edge;
    });
  if (!replies.list.empty())
    o.send_now(self, std::exchange(replies, {}));
  if (!for_router.list.empty())
    o.send_now(self, std::move(for_router));
  if (!for_planner.list.empty())
    o.send_now(self, std::move(for_planner));
}

std::pair<errc, payload> edge::judge(const client_request& r) {
  // The writes that a cut has paused must not crowd out its release, and a full disk must not prevent a backup.
  // Neither a full disk nor an overload may end a singleton's lease.
  if ((r.about_cut || (has_shard_roles_ && is_lease_token(r.id))) && !may_.majority_lost)
    return {errc::ok, {}};
  const auto write = r.kind == request_kind::write;
  // Each kind has room of its own: readers who do not fetch their answers must not stop those who write.
  const auto reads = reads_.size();
  if (write
          ? unanswered_ - reads > limits_.requests_max || writes_.bytes() + r.body.size() > limits_.bytes_max
          : reads >= limits_.requests_max)
    return {errc::overloaded, full};
  const auto bytes_max = r.is_large ? limits::large_command_bytes_max : limits::command_bytes_max + 1;
  if (write && (r.key.size() > limits::key_bytes_max || r.key.size() + r.body.size() > bytes_max))
    return {errc::too_large, too_long};
  if (r.idempotency.size() > limits::idempotency_bytes_max)
    return {errc::too_large, payload{"an idempotency key, including the user name, is limited to " +
                                     std::to_string(limits::idempotency_bytes_max) + " bytes"}};
  if (auto wrong = write ? classifier_.check(r) : status{})
    return {wrong->code, payload{std::move(wrong->message)}};
  if (r.kind == request_kind::read && may_.majority_lost && !r.wait)
    return {errc::no_quorum, nobody_has_a_majority};
  if (r.kind == request_kind::read && may_.lag.refuses_read(r.timeout) && !r.wait)
    return {errc::no_quorum, lag_errors::lagging(may_.lag.lag)};
  const auto code = write ? classifier_.verdict(may_, r) : errc::ok;
  if (code == errc::overloaded)
    return {code, lag_errors::overload(may_.lag.queue_delay)};
  if (code != errc::ok)
    return {code, code == errc::disk_full ? no_room : nobody_has_a_majority};
  return {errc::ok, {}};
}

void edge::on(node_id, const admission& msg, out&) {
  may_ = msg;
}

void edge::on(node_id, const client_requests& msg, out& o) {
  client_replies refused;
  queries reads;
  std::vector<command> batch;
  for (const auto& r : msg.list) {
    ++unanswered_;
    // First: a removed node hears no majority, which says nothing about the cluster.
    if (quarantine_ || (moved_ && !follows_)) {
      reply(refused, r.id, quarantine_ ? errc::state_differs : errc::moved,
            quarantine_ ? *quarantine_ : *moved_);
      continue;
    }
    if (auto [code, why] = judge(r); code != errc::ok) {
      reply(refused, r.id, code, std::move(why));
      continue;
    }
    const auto deadline = o.now() + r.timeout;
    if (r.kind == request_kind::write) {
      pending_write w;
      w.id = r.id;
      w.deadline = deadline;
      w.what.key = r.key;
      w.what.body = r.body;
      w.what.idempotency = r.idempotency;
      w.what.who = r.who;
      w.what.kind = command_kind_of(r);
      w.line = r.line;
      batch.reserve(msg.list.size());
      writes_.add(std::move(w), o.now(), batch);
    } else {
      reads.list.push_back(reads_.add(r.id, {token{}, r.kind == request_kind::read, r.body, deadline, r.who,
                                             r.about_users, r.about_keyspaces}));
    }
  }
  send(writes_.submit(o.now(), std::move(batch)), {}, o);
  if (!reads.list.empty())
    o.send_now(self_, std::move(reads));
  flush(refused, self_, o);
  arm(o);
}

void edge::on(node_id, const ready&, out& o) {
  founded_ = true;
  moved_.reset();
  // What was sent before there was a replica has reached nobody.
  if (!writes_.numbered().is_open()) {
    open_session(o);
    o.set_timer(opening, open_again);
  }
  if (!reads_.empty())
    o.send_now(self_, reads_.all());
}

void edge::submit(out& o) {
  send(writes_.submit(o.now()), {}, o);
}

void edge::send(std::vector<command>&& commands, const std::vector<node_id>& avoid, out& o) {
  if (commands.empty())
    return;
  if (writes_.direct())
    o.send_now(self_, submission{std::move(commands)});
  else
    o.send_now(self_, route{std::move(commands), avoid});
}

void edge::send_waiting(out& o) {
  for (auto& [others, commands] : writes_.resubmit(o.now()))
    send(std::move(commands), others, o);
}

// --- what becomes of them ------------------------------------------------------------------------

void edge::tell_balancer(bool late, out& o) {
  // Where it is not asked, it is not told on the way of a command either.
  if (writes_.has_news() && (late || !writes_.direct()))
    o.send_now(self_, writes_.take_news());
}

void edge::on(node_id, const routed& msg, out& o) {
  writes_.note(msg);
  tell_balancer(false, o);
}

void edge::on(node_id, const route_mode& msg, out& o) {
  tell_balancer(true, o);
  writes_.set_direct(msg.direct);
  send_waiting(o);
}

void edge::on(node_id, const route_again&, out& o) {
  send_waiting(o);
}

void edge::on(node_id, const nodes_lost& msg, out& o) {
  writes_.numbered().each([&](pending_write& w) {
    if (w.at != self_ && std::find(msg.list.begin(), msg.list.end(), w.at) != msg.list.end())
      writes_.give_up(w, o.now());
  });
  send_waiting(o);
  tell_balancer(false, o);
}

void edge::on(node_id, const quarantined& msg, out& o) {
  if (msg.why.empty()) {
    quarantine_.reset();
    return;
  }
  quarantine_ = msg.why;
  give_up(errc::state_differs, msg.why, true, o);
}

void edge::on(node_id, const not_a_member& msg, out& o) {
  founded_ = true;
  moved_ = msg.why;
  follows_ = msg.follows;
  if (!follows_) {
    o.cancel_timer(opening);
    give_up(errc::moved, msg.why, true, o);
  } else if (!writes_.numbered().is_open()) {
    // Members order what comes here.
    open_session(o);
    o.set_timer(opening, open_again);
  }
  if (!reads_.empty())
    o.send_now(self_, reads_.all());
}

void edge::give_up(errc code, const payload& why, bool reads_too, out& o) {
  client_replies replies;
  writes_.drop_queued([&](const pending_write& w) {
    reply(replies, w.id, code, why);
    return true;
  });
  // What is with our replica may have been ordered. What another node has, that one answers; what nobody has
  // yet, it gets.
  writes_.numbered().each([&](pending_write& w) {
    if (w.now != pending_write::state::handed || w.at != self_)
      return;
    reply(replies, w.id, errc::unknown_outcome, nobody_knows);
    writes_.complete(w, std::nullopt, o.now());
  });
  if (reads_too)
    for (const auto client : reads_.give_up())
      reply(replies, client, code, why);
  flush(replies, self_, o);
}

void edge::on(node_id from, const outcomes& msg, out& o) {
  client_replies replies;
  replies.list.reserve(msg.list.size());
  bool expired = false;
  bool elsewhere = false;
  for (const auto& result : msg.list) {
    if (result.id.session == session_id{0}) {
      // After a snapshot nobody may know what became of it: then the timer asks again.
      // A late response to an earlier boot or attempt names a session whose sequences are used up.
      if (writes_.numbered().opened_by(result, edge_nonce(self_, boot_, openings_))) {
        o.cancel_timer(opening);
        o.note(severity::info, "opened session " + std::to_string(writes_.numbered().id().value));
      }
      continue;
    }
    auto* found = writes_.numbered().find(result.id);
    if (found == nullptr)
      continue;
    auto& w = *found;
    if (result.code == errc::state_differs || result.code == errc::moved) {
      // Not ordered by that one, which serves nobody. Another node may take it, unless that was our own.
      if (from != self_) {
        if (w.now == pending_write::state::handed && w.at == from) {
          writes_.give_up(w, o.now());
          elsewhere = true;
        }
        continue;
      }
      const auto kept = w.only_at(self_);
      reply(replies, w.id, kept ? result.code : errc::unknown_outcome, kept ? result.body : nobody_knows);
    } else if (result.code == errc::out_of_order) {
      // The session has recorded this, so no copy is executed.
      writes_.queue_again(w);
    } else if (result.code != errc::session_expired) {
      reply(replies, w.id, result.code, result.body);
      replies.list.back().shown = result.shown;
      replies.list.back().shown_before = result.shown_before;
      replies.list.back().routed = w.since;
      replies.list.back().batch = msg.batch;
    } else {
      expired = true;
      // Refused, so never executed: it may go again under a new session. But of several copies that one was
      // refused says nothing about the others.
      if (w.only_at(self_))
        writes_.queue_again(w);
      else
        reply(replies, w.id, errc::unknown_outcome, nobody_knows);
    }
    writes_.complete(w, from, o.now());
  }
  if (expired && writes_.numbered().is_open()) {
    o.note(severity::warning, "session " + std::to_string(writes_.numbered().id().value) + " has expired");
    // Those of the old session that are still under way get no answer any more that could be told apart.
    writes_.numbered().each([&](pending_write& w) {
      if (w.now == pending_write::state::waiting && w.others.empty())
        writes_.queue_again(w);
      else
        reply(replies, w.id, errc::unknown_outcome, nobody_knows);
      writes_.complete(w, std::nullopt, o.now());
    });
    writes_.numbered().close();
    ++openings_;
    open_session(o);
    o.set_timer(opening, open_again);
  }
  if (elsewhere)
    send_waiting(o);
  submit(o);
  flush(replies, self_, o);
  tell_balancer(false, o);
}

void edge::on(node_id, const query_results& msg, out& o) {
  client_replies replies;
  for (const auto& r : msg.list)
    if (const auto client = reads_.answered(r.id))
      reply(replies, *client, r.code, r.body);
    else if (const auto waiting =
                 query_notice::is_notice(r.id) ? reads_.running(query_notice::query_of(r.id)) : std::nullopt;
             waiting && edge_of(*waiting) == query_notice::receiving_edge)
      replies.list.push_back({query_notice::id_for(*waiting), r.code, {}});
  flush(replies, self_, o);
}

void edge::on(node_id, const withdrawn& msg, out& o) {
  const auto asked = withdrawing_.find(msg.id);
  if (asked == withdrawing_.end())
    return;
  const auto ids = std::move(asked->second);
  withdrawing_.erase(asked);
  client_replies replies;
  auto answer = [&](const command_id& id, errc code, const payload& body) {
    auto* found = writes_.numbered().find(id);
    if (found == nullptr)
      return;
    reply(replies, found->id, code, body);
    writes_.give_up(*found, o.now());
    writes_.complete(*found, std::nullopt, o.now());
  };
  for (const auto& id : msg.ids)
    answer(id, errc::no_quorum, why_late(not_ordered_in_time));
  for (const auto& id : ids)
    answer(id, errc::unknown_outcome, nobody_knows);
  submit(o);
  flush(replies, self_, o);
  tell_balancer(false, o);
}

void edge::arm(out& o) {
  if (armed_ || (unanswered_ == 0 && !writes_.has_news()))
    return;
  armed_ = true;
  o.set_timer(deadlines, resolution);
}

void edge::on(timer_tag tag, out& o) {
  if (tag == deadlines) {
    armed_ = false;
    expire(o);
    tell_balancer(true, o);
    arm(o);
  } else if (tag == opening && !writes_.numbered().is_open() && (!moved_ || follows_)) {
    // Before the cluster is founded there is nobody to hear it; the same nonce, so that no second one is
    // opened.
    open_session(o);
    o.set_timer(opening, open_again);
  }
}

void edge::expire_reads(out& o, client_replies& replies) {
  drop_queries dropped;
  for (const auto& late : reads_.expired(o.now())) {
    dropped.ids.push_back(late.id);
    if (late.running)
      reply(replies, late.client, query_notice::code, query_notice::deadline_error());
    else
      reply(replies, late.client, in_vain(), founded_ ? why_late(not_read_in_time) : no_cluster_yet);
  }
  if (!dropped.ids.empty())
    o.send_now(self_, std::move(dropped));
}

void edge::expire(out& o) {
  client_replies replies;
  writes_.drop_queued([&](const pending_write& w) {
    if (w.deadline > o.now())
      return false;
    reply(replies, w.id, in_vain(), founded_ ? why_late(not_ordered_in_time) : no_cluster_yet);
    return true;
  });
  withdraw late;
  writes_.numbered().each([&](pending_write& w) {
    if (w.deadline > o.now()) {
      writes_.give_up_if_slow(w, o.now());
      if (avoids_own_replica())
        writes_.pass_on(w, o.now());
      // The members no longer talk to a removed node.
      if (moved_ && !follows_ && w.now == pending_write::state::waiting) {
        reply(replies, w.id, w.others.empty() ? errc::moved : errc::unknown_outcome,
              w.others.empty() ? *moved_ : removed_meanwhile);
        writes_.complete(w, std::nullopt, o.now());
      }
    } else if (w.withdrawing || w.now == pending_write::state::choosing) {
      return;  // where it goes is told at once, by this very process
    } else if (w.only_at(self_)) {
      w.withdrawing = true;
      late.ids.push_back(w.what.id);
    } else {
      const auto kept = w.others.empty();  // by this edge, all the time
      reply(replies, w.id, kept ? errc::no_quorum : errc::unknown_outcome,
            kept ? why_late(not_ordered_in_time) : nobody_knows);
      writes_.give_up(w, o.now());
      writes_.complete(w, std::nullopt, o.now());
    }
  });
  submit(o);
  send_waiting(o);
  if (!late.ids.empty()) {
    // The replica of this very process always answers.
    late.id = token{++questions_};
    withdrawing_[late.id] = late.ids;
    o.send_now(self_, std::move(late));
  }
  expire_reads(o, replies);
  flush(replies, self_, o);
}

}  // namespace quorate
