// SPDX-License-Identifier: BSD-3-Clause
// How a replica accepts commands, proposes them and withdraws them.
#include "runtime/replica/replica.hpp"

#include "runtime/shards/cut_state.hpp"

#include <utility>

namespace quorate {

std::optional<outcome> replica::refuse(const command& c) const {
  if (newest().level() < 2 && (!c.idempotency.empty() || c.kind == command_kind::access))
    return outcome{
        c.id, errc::not_spoken,
        payload{level_required(c.kind == command_kind::access ? "Access control" : "An idempotency key", 2)}};
  if (c.kind == command_kind::shard_map && newest().level() < shards_level)
    return outcome{c.id, errc::not_spoken, payload{level_required("A keyspace", shards_level)}};
  if (c.kind == command_kind::cut && newest().level() < cuts::level)
    return outcome{c.id, errc::not_spoken, payload{level_required("A consistent backup", cuts::level)}};
  // Another machine might take an actor's message for a command of its own. In etcd mode, nodes send the key-value store
  // its quota and compactions.
  if (c.kind == command_kind::node && !has_effects() && (shard_ || setup_.seat.etcd_member.empty()))
    return outcome{c.id, errc::not_spoken, payload{"this group runs no replicated actors"}};
  const auto counts =
      c.kind == command_kind::machine || c.kind == command_kind::access || c.kind == command_kind::shard_map;
  // Command IDs can be guessed, so only a session's owner may learn its outcomes.
  if (counts && idle_executor().checks_owners() &&
      idle_executor().open_sessions().is_others(c.id.session, c.who))
    return outcome{c.id, errc::session_expired, {}};
  if (const auto* done = counts ? idle_executor().open_sessions().find(c.id) : nullptr)
    return done->again(c.id);
  return std::nullopt;
}

bool replica::expect(waiters::waiter&& who, std::vector<outcome>& known) {
  const auto& c = who.what;
  auto now = refuse(c);
  if (const auto id = c.id; !now)
    return waiting_.add(id, std::move(who));
  now->only_for = c.who.name;
  known.push_back(std::move(*now));
  return false;
}

command replica::as_ordered(const command& given) const {
  auto c = given;
  if (newest().level() < 2)
    c.who = {};
  return c;
}

void replica::on(node_id from, const submission& msg, out& o) {
  if (defer_or_drop(from, msg, o))
    return;
  propose fresh;
  outcomes known;
  if (quarantine_.active()) {
    for (const auto& c : msg.commands)
      known.list.push_back({c.id, errc::state_differs, {}});
    o.send_now(from, std::move(known));
    return;
  }
  if (!is_member()) {
    handover openings;
    for (const auto& c : msg.commands)
      if (follows() && c.kind == command_kind::open_session)
        openings.commands.push_back(c);
      else
        known.list.push_back({c.id, errc::moved, why_moved()});
    // Once this node has a session, the balancer sends its commands to members.
    if (!openings.commands.empty())
      o.send_now(roster_.members[point_count_++ % roster_.members.size()].id, std::move(openings));
    if (!known.list.empty())
      o.send_now(from, std::move(known));
    return;
  }
  fresh.commands.reserve(msg.commands.size());
  for (const auto& given : msg.commands) {
    auto c = as_ordered(given);
    if (expect({from, false, 0, false, c}, known.list))
      fresh.commands.push_back(std::move(c));
  }
  // send_now, here and below: a request reveals nothing, and an executed batch is durable on a majority
  // already.
  if (!known.list.empty())
    o.send_now(from, std::move(known));
  propose_now(std::move(fresh), o);
}

void replica::on(node_id from, const client_submission& msg, out& o) {
  if (defer_or_drop(from, msg, o))
    return;
  propose fresh;
  fresh.commands.reserve(msg.commands.size());
  client_outcomes known;
  for (const auto& given : msg.commands) {
    auto c = as_ordered(given);
    const auto refuse = [&](errc code, payload why) {
      known.list.push_back({c.id, code, std::move(why)});
      known.list.back().only_for = c.who.name;
    };
    if (quarantine_.active())
      refuse(errc::state_differs, {});
    else if (!is_member())
      refuse(errc::moved, why_moved());
    else if (waiting_.full_of_external() && !waiting_.contains(c.id))
      refuse(errc::overloaded, {});
    else if (expect({from, true, c.size(), false, c}, known.list))
      fresh.commands.push_back(std::move(c));
  }
  if (!known.list.empty())
    o.send_now(from, std::move(known));
  propose_now(std::move(fresh), o);
}

void replica::propose_now(propose fresh, out& o) {
  stamp(fresh, o);
  if (!fresh.commands.empty() && fresh.commands.front().kind != command_kind::node)
    resume_clocks(fresh, o);
  if (!fresh.commands.empty())
    keep_awake(shard_sleep::work::shared, o);
  // Between two epochs the commands wait, and are proposed when the new epoch's roles run.
  if (!fresh.commands.empty() && epochs_.is_open())
    o.send_now(to_epoch(), setup_.self, std::move(fresh));
}

void replica::on(node_id from, const withdraw& msg, out& o) {
  // The clients' deadlines have passed, so they do not wait for the batch. The edge ignores the second response.
  if (running_)
    o.send_now(from, withdrawn{{}, msg.id});
  if ((running_ && is_backlog_full()) || defer(from, msg, o))
    return;
  take_back({from, msg.id, msg.ids}, o);
}

void replica::on(node_id from, const client_withdrawal& msg, out& o) {
  if (defer(from, msg, o))
    return;
  std::vector<command_id> own;
  for (const auto& id : msg.ids)
    if (waiting_.is_of(id, msg.by))
      own.push_back(id);
  take_back({from, {}, std::move(own), msg.by}, o);
}

void replica::take_back(question asked, out& o) {
  if (!unstamped_.empty()) {
    const std::set<command_id> ids{asked.ids.begin(), asked.ids.end()};
    std::erase_if(unstamped_, [&](const command& c) {
      if (!ids.contains(c.id))
        return false;
      waiting_.drop(c.id);
      asked.unstamped.push_back(c.id);
      return true;
    });
  }
  if (epochs_.is_open()) {
    const token id{++questions_};
    o.send_now(to_epoch(), setup_.self, withdraw_proposal{asked.ids, id});
    withdrawing_[id] = std::move(asked);
    return;
  }
  // Between two epochs no waiting command has been proposed in the new one, and the old one executes no more.
  std::vector<command_id> taken;
  for (const auto& one : asked.ids)
    if (waiting_.contains(one)) {
      waiting_.drop(one);
      taken.push_back(one);
    }
  tell_taken(asked, std::move(taken), o);
}

void replica::tell_taken(const question& asked, std::vector<command_id> taken, out& o) const {
  taken.insert(taken.end(), asked.unstamped.begin(), asked.unstamped.end());
  std::erase_if(taken, [this](const command_id& id) { return proposed_twice_.contains(id); });
  if (asked.id != token{}) {
    o.send_now(asked.from, withdrawn{std::move(taken), asked.id});
    return;
  }
  client_outcomes told;
  for (const auto& id : taken)
    told.list.push_back({.id = id, .code = errc::taken_back, .body = {}, .only_for = asked.by});
  if (!told.list.empty())
    o.send_now(asked.from, std::move(told));
}

void replica::on(node_id from, const proposal_withdrawn& msg, out& o) {
  if (defer(from, msg, o))
    return;
  // A withdrawal in an earlier epoch proves nothing, because the command has been proposed again.
  if (!counts(o))
    return;
  const auto asked = withdrawing_.find(msg.id);
  if (asked == withdrawing_.end())
    return;
  for (const auto& id : msg.ids)
    waiting_.drop(id);
  tell_taken(asked->second, msg.ids, o);
  withdrawing_.erase(asked);
}

}  // namespace quorate
