// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/command_intake.hpp"

#include "actors/machine_extensions.hpp"
#include "actors/program_features.hpp"
#include "runtime/framework/effects/service_rows.hpp"
#include "runtime/framework/effects/singleton_leases.hpp"
#include "runtime/framework/replicated/pool_interface.hpp"
#include "runtime/messages/opening_nonce.hpp"
#include "runtime/replica/result_confirmation.hpp"
#include "runtime/shards/cut_state.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

/// A client repeats a command at least every 2 s while it waits for it.
constexpr duration forwarded_wait_max = std::chrono::seconds{5};

/// The outcome of a command that cannot or need not be ordered.
std::optional<outcome> outcome_on_arrival(const command& c, const replica_view& group) {
  const auto level = group.state.record().level();
  if (level < 2 && (!c.idempotency.empty() || c.kind == command_kind::access))
    return outcome{
        c.id, errc::not_spoken,
        payload{level_required(c.kind == command_kind::access ? "Access control" : "An idempotency key", 2)}};
  if (c.kind == command_kind::shard_map && level < shards_level)
    return outcome{c.id, errc::not_spoken, payload{level_required("A keyspace", shards_level)}};
  if (c.kind == command_kind::cut && level < cuts::level)
    return outcome{c.id, errc::not_spoken, payload{level_required("A consistent backup", cuts::level)}};
  if (c.kind == command_kind::node && level >= pools_level && is_lease_request(c.body.view()) &&
      program_features::of(*group.setup.machine) != nullptr)
    return std::nullopt;  // a member needs no actors to keep the leases of singletons
  // Another machine might take an actor's message for a command of its own. In etcd mode, nodes send the key-value store
  // its quota and compactions.
  if (c.kind == command_kind::node && (group.setup.shard || group.setup.seat.etcd_member.empty()) &&
      (level < actor_effects_level || !machine_extensions::of(*group.setup.machine).runs_actors()))
    return outcome{c.id, errc::not_spoken, payload{"this group runs no replicated actors"}};
  if (c.kind == command_kind::node && awaits_version(c.body.view(), *group.setup.state, level))
    return outcome{c.id, errc::not_spoken, payload{"this group has not yet enabled the sender's version"}};
  if (c.kind != command_kind::machine && c.kind != command_kind::access && c.kind != command_kind::shard_map)
    return std::nullopt;
  const auto& state = group.state.idle();
  // Command IDs can be guessed, so only a session's owner may learn its outcomes.
  if (state.checks_owners() && state.open_sessions().is_others(c.id.session, c.who))
    return outcome{c.id, errc::session_expired, {}};
  if (const auto* done = state.open_sessions().find(c.id))
    return done->again(c.id);
  return std::nullopt;
}

/// Adds that outcome to `known`, and returns whether there is one.
bool settle_on_arrival(const command& c, const replica_view& group, std::vector<outcome>& known) {
  auto result = outcome_on_arrival(c, group);
  if (result)
    known.emplace_back(std::move(*result)).only_for = c.who.name;
  return result.has_value();
}

/// The stored response of a repeated command is a result like any other. Refusals need not wait with it.
template <class Outcomes>
void send_known(node_id to, Outcomes known, const replica_view& group, replica_out& o) {
  if (group.confirmation != nullptr && group.confirmation->holds_results()) {
    const auto& sessions = group.state.idle().open_sessions();
    const auto rest = std::ranges::stable_partition(
        known.list, [&](const outcome& one) { return sessions.find(one.id) == nullptr; });
    if (!rest.empty())
      show_result(to, Outcomes{{rest.begin(), rest.end()}}, group, o);
    known.list.erase(rest.begin(), rest.end());
  }
  if (!known.list.empty())
    o.send_now(to, std::move(known));
}

/// \pre !group.takes_commands()
outcome refusal_without_service(const command& c, const replica_view& group) {
  return group.quarantine.active() ? outcome{c.id, errc::state_differs, {}}
                                   : outcome{c.id, errc::moved, group.why_moved()};
}

}  // namespace

command command_intake::as_ordered(const command& given, const replica_view& group) {
  auto ordered = given;
  if (group.state.record().level() < 2)
    ordered.who = {};
  return ordered;
}

command command_intake::own_command(command_kind kind, payload body, const replica_view& group) {
  command c;
  c.kind = kind;
  c.id = {kind == command_kind::change_cluster ? session_id{0} : no_session,
          sequence{change_nonce(group.self(), group.setup.boot, ++own_commands_)}};
  c.body = std::move(body);
  return c;
}

void command_intake::expect(waiters::waiter who, const replica_view& group, propose& fresh,
                            std::vector<outcome>& known) {
  if (settle_on_arrival(who.what, group, known))
    return;
  // A copy of a command that waits may still be executed.
  if (group.is_disputed && who.what.kind == command_kind::machine && !waiting_.contains(who.what.id)) {
    known.push_back({who.what.id, errc::state_differs, payload{std::string{why_disputed}}});
    known.back().only_for = who.external ? who.what.who.name : "";
    return;
  }
  if (const auto& c = fresh.commands.emplace_back(who.what); !waiting_.add(c.id, std::move(who)))
    fresh.commands.pop_back();
}

void command_intake::forward(waiters::waiter who, const replica_view& group, propose& fresh,
                             std::vector<outcome>& known, time_point now) {
  if (settle_on_arrival(who.what, group, known))
    return;
  if (waiting_.full_of_external())
    drop_forwarded();
  // Also if it waits already, because a handover may be lost.
  const auto id = fresh.commands.emplace_back(who.what).id;
  static_cast<void>(waiting_.add(id, std::move(who)));
  auto& last = forwarded_[id.session];
  last = std::max(last, id.number);
  forwarded_at_ = now;
  // No command of a closed session is executed any more.
  if (forwarded_.size() > 2 * limits::sessions_max)
    std::erase_if(forwarded_, [&](const auto& one) {
      return !group.state.idle().open_sessions().is_open({one.first, sequence{UINT64_MAX}});
    });
}

bool command_intake::was_forwarded(const command_id& id) const {
  const auto last = forwarded_.find(id.session);
  return last != forwarded_.end() && id.number <= last->second;
}

void command_intake::drop_forwarded() {
  for (const auto& c : waiting_.commands())
    if (was_forwarded(c.id) && waiting_.is_of(c.id, c.who.name))
      waiting_.drop(c.id);
}

void command_intake::expire_forwarded(const replica_view& group, time_point now) {
  if (!forwarded_at_ || now - *forwarded_at_ < forwarded_wait_max)
    return;
  forwarded_at_.reset();
  if (!group.takes_commands())
    drop_forwarded();
}

waiters::answers command_intake::turn_away(const payload& why) {
  return waiting_.take_known([&](const command& c) {
    return std::optional{outcome{c.id, was_forwarded(c.id) ? errc::unknown_outcome : errc::moved, why}};
  });
}

propose command_intake::take(node_id from, const submission& msg, const replica_view& group, replica_out& o) {
  propose fresh;
  fresh.commands.reserve(msg.commands.size());
  outcomes known;
  const auto serves = group.takes_commands();
  for (const auto& c : msg.commands)
    if (serves)
      expect({from, false, 0, false, as_ordered(c, group)}, group, fresh, known.list);
    else if (group.takes_reads() && c.kind == command_kind::open_session)
      fresh.commands.push_back(
          c);  // once an observer has a session, its balancer sends the commands to members
    else
      known.list.push_back(refusal_without_service(c, group));
  send_known(from, std::move(known), group, o);
  return fresh;
}

propose command_intake::take(node_id from, const client_submission& msg, const replica_view& group,
                             replica_out& o) {
  propose fresh;
  fresh.commands.reserve(msg.commands.size());
  client_outcomes known;
  const auto serves = group.takes_commands();
  const auto forwards = !serves && msg.is_in_process && group.takes_reads();
  for (const auto& given : msg.commands) {
    auto c = as_ordered(given, group);
    const auto bytes = c.size();
    if (forwards)
      forward({from, true, bytes, false, std::move(c)}, group, fresh, known.list, o.now());
    else if (!serves)
      known.list.emplace_back(refusal_without_service(c, group)).only_for = c.who.name;
    else if (waiting_.full_of_external() && !waiting_.contains(c.id))
      known.list.push_back({.id = c.id, .code = errc::overloaded, .body = {}, .only_for = c.who.name});
    else
      expect({from, true, bytes, false, std::move(c)}, group, fresh, known.list);
  }
  send_known(from, std::move(known), group, o);
  return fresh;
}

void command_intake::withdraw(withdrawal asked, const replica_view& group, replica_out& o) {
  if (asked.id == token{})
    std::erase_if(asked.ids, [&](const command_id& id) { return !waiting_.is_of(id, asked.by); });
  if (!unstamped_.empty()) {
    const std::set<command_id> ids{asked.ids.begin(), asked.ids.end()};
    std::erase_if(unstamped_, [&](const command& c) {
      if (!ids.contains(c.id))
        return false;
      waiting_.drop(c.id);
      asked.unproposed.push_back(c.id);
      return true;
    });
  }
  if (group.epochs.is_open()) {
    const token id{++withdrawals_};
    o.send_now(group.to_epoch(), group.self(), withdraw_proposal{asked.ids, id});
    withdrawing_[id] = std::move(asked);
    return;
  }
  // Between two epochs no waiting command has been proposed in the new one, and the old one executes no more.
  std::vector<command_id> taken;
  for (const auto& id : asked.ids)
    if (waiting_.contains(id)) {
      waiting_.drop(id);
      taken.push_back(id);
    }
  report(asked, std::move(taken), o);
}

void command_intake::on(const proposal_withdrawn& msg, replica_out& o) {
  const auto asked = withdrawing_.extract(msg.id);
  if (!asked)
    return;
  for (const auto& id : msg.ids)
    waiting_.drop(id);
  report(asked.mapped(), msg.ids, o);
}

void command_intake::report(const withdrawal& asked, std::vector<command_id> taken, replica_out& o) const {
  taken.insert(taken.end(), asked.unproposed.begin(), asked.unproposed.end());
  std::erase_if(taken,
                [this](const command_id& id) { return proposed_twice_.contains(id) || was_forwarded(id); });
  if (asked.id != token{})
    return o.send_now(asked.from, withdrawn{std::move(taken), asked.id});
  client_outcomes told;
  for (const auto& id : taken)
    told.list.push_back({.id = id, .code = errc::taken_back, .body = {}, .only_for = asked.by});
  if (!told.list.empty())
    o.send_now(asked.from, std::move(told));
}

propose command_intake::for_new_epoch() {
  // Under their old IDs: what the last epoch has ordered after its seal is void.
  unstamped_.clear();
  return {waiting_.commands()};
}

void command_intake::repeat_withdrawals(const replica_view& group, replica_out& o) {
  for (auto& [id, asked] : std::exchange(withdrawing_, {})) {
    const token again{++withdrawals_};
    o.send_now(group.to_epoch(), group.self(), withdraw_proposal{asked.ids, again});
    withdrawing_[again] = std::move(asked);
  }
}

propose command_intake::after_hold() {
  // All of them, because after a snapshot it is unknown which were skipped. Sessions discard the duplicates.
  propose again{waiting_.commands()};
  std::erase_if(again.commands, [](const command& c) { return !cuts::is_paused(c.kind); });
  proposed_twice_.clear();
  for (const auto& c : again.commands)
    proposed_twice_.insert(proposed_twice_.end(), c.id);
  unstamped_.clear();
  return again;
}

waiters::answers command_intake::after_snapshot(const executor& state) {
  const auto& sessions = state.open_sessions();
  return waiting_.take_known([&](const command& c) -> std::optional<outcome> {
    // A node's command leaves no outcome in a session. Its sender repeats it.
    if (c.kind == command_kind::node || c.kind == command_kind::cut)
      return outcome{c.id, errc::unknown_outcome, {}};
    const auto others = state.checks_owners() && sessions.is_others(c.id.session, c.who);
    if (const auto* done = others ? nullptr : sessions.find(c.id))
      return done->again(c.id);
    if (!others && sessions.is_open(c.id))
      return std::nullopt;
    // Its session was opened or closed within the snapshot.
    return outcome{c.id, errc::unknown_outcome,
                   payload{"this node skipped the log entries that may contain the command"}};
  });
}

void command_intake::stop(replica_out& o) {
  ENSURE(waiting_.size() == 0, "service stops while commands wait");
  unstamped_.clear();
  for (const auto& [id, asked] : std::exchange(withdrawing_, {}))
    report(asked, {}, o);
}

void command_intake::verify(const replica_view& group) const {
  waiting_.verify([&](const command_id& id) {
    return !group.state.running() && group.state.idle().open_sessions().find(id) != nullptr;
  });
  ENSURE(withdrawing_.empty() || withdrawing_.rbegin()->first.value <= withdrawals_,
         "a withdrawal waits that was never requested");
}

}  // namespace quorate
