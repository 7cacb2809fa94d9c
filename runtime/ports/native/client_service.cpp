// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/native/client_service.hpp"

#include "actors/limits.hpp"
#include "actors/shell/io_bound.hpp"
#include "actors/user_name.hpp"
#include "actors/wording.hpp"
#include "runtime/messages/lag_errors.hpp"
#include "runtime/messages/opening_nonce.hpp"
#include "runtime/messages/query_notice.hpp"
#include "runtime/messages/stored_texts.hpp"
#include "runtime/ports/native/client_responses.hpp"

#include <caf/actor_system.hpp>

#include <algorithm>
#include <charconv>
#include <chrono>

namespace quorate {

using namespace client_responses;

namespace {

static_assert(external_clients == query_notice::receiving_edge);

// A client has one session at a time; old ones of which outcomes may still come are few.
constexpr std::size_t sessions_per_client_max = 16;
constexpr std::uint64_t timeout_ms_max = 60'000;
constexpr std::size_t answer_bytes_max = std::size_t{64} << 20;  // below what a frame may have
constexpr std::size_t refusals_max = 64;                         // remembered

/// Replicas authorize a command at its position in the log, so this checks only what they do not.
bool admit_command(request_guard& guard, const command& c) {
  if (c.kind != command_kind::machine)
    return guard.admit(required_right::user) && guard.charge(0);
  return guard.admit(required_right::data, audit_class::write) &&
         guard.charge(c.key.size() + c.body.size()) && guard.authorize_in_state(c.key, c.body.view());
}

bool begin_audit_of(request_guard& guard, const command& c) {
  client_request request;
  request.key = c.key;
  request.body = c.body;
  guard.name_keys(request);
  return guard.begin_audit();
}

/// The name under which the client's use of the node's resources is counted.
std::string_view sharer_of(const request_guard& guard) {
  return guard.enforced() ? std::string_view{guard.who().name} : std::string_view{};
}

/// Why a command cannot be one of a client's; ok where it can.
errc fault_of(const command& c) {
  if (c.key.size() > limits::key_bytes_max || c.key.size() + c.body.size() > limits::command_bytes_max)
    return errc::too_large;
  // A batch with a longer one could be read by nobody.
  if (c.idempotency.size() > limits::idempotency_bytes_max)
    return errc::too_large;
  // Who the members are is not for clients to say.
  if (c.kind != command_kind::machine && c.kind != command_kind::open_session)
    return errc::invalid_command;
  const auto opens = c.kind == command_kind::open_session;
  if (opens != (c.id.session == session_id{0}) || (opens && !is_client_nonce(c.id.number.value)))
    return errc::invalid_command;
  // A client that leaps ahead would have every replica forget what it has not been told yet.
  if (!opens &&
      (c.done_below > c.id.number.value || c.id.number.value - c.done_below >= limits::session_window))
    return errc::invalid_command;
  return errc::ok;
}

}  // namespace

client_service::client_service(client_service_actor::pointer self, client_service_setup setup)
    : self_(self), setup_(std::move(setup)) {
  if (!setup_.access)
    setup_.access = std::make_shared<access_control>(access_control_setup{setup_.rules});
}

client_service_actor::behavior_type client_service::make_behavior() {
  self_->set_down_handler([this](caf::down_msg& msg) { lost(msg.source); });
  return {
      [this](client_hello& msg) { on(msg); },
      [this](client_commands& msg) { on(msg); },
      [this](const origin&, const client_outcomes& msg) { on(msg); },
      [this](client_queries& msg) { on(msg); },
      [this](client_replies& msg) { on(msg); },
      [this](client_members& msg) { on(msg); },
      [this](client_withdraw& msg) { on(msg); },
      [this](client_follow& msg) { on(msg); },
      [this](feed_parts& msg) { on(msg); },
      [this](const origin&, const client_admission& msg) { may_ = msg.may; },
      [this](shard_calls& msg) { on(msg); },
      [this](const origin&, external_replies& msg) { on(msg); },
      [this](pool_requests& msg) { on(msg); },
      [this](const origin&, pool_results& msg) { on(msg); },
      [this](routes_request& msg) { on(msg); },
      [this](const origin&, const routes_reply& msg) { on(msg); },
  };
}

request_guard client_service::guard_for(const client& c, std::string_view operation,
                                        std::string_view object) const {
  request_guard guard{*setup_.access, {c.address, operation, object}, true};
  // Without a password there is nothing to wait for; `admit` reports a failure.
  static_cast<void>(guard.authenticate({.certificate = c.principal,
                                        .connection_token = c.shown_token,
                                        .certificate_issued_ms = c.certificate_issued_ms}));
  return guard;
}

void client_service::on(client_hello& msg) {
  if (!msg.answerer)
    return;
  const auto known = clients_.find(msg.client);
  client asks{.answerer = msg.answerer, .sessions = {}, .openings = {}, .principal = msg.principal};
  // The number of the token that the client has shown follows its name.
  if (const auto mark = asks.principal.find(token_number_mark); mark != std::string::npos) {
    std::from_chars(asks.principal.data() + mark + 1, asks.principal.data() + asks.principal.size(),
                    asks.shown_token);
    asks.principal.resize(mark);
  }
  asks.address = msg.address;
  asks.certificate_issued_ms = msg.certificate_issued_ms;
  std::string why;
  auto guard = guard_for(asks, "connect");
  const auto version = client_versions.negotiate(version_range::of(msg));
  if (!version)
    why = "this node supports client protocol " + client_versions.text() + " and the client " +
          version_range::of(msg).text() + "; upgrade the older one";
  else if (msg.cluster != setup_.cluster)
    why = "this node belongs to cluster \"" + setup_.cluster + "\"";
  else if (known == clients_.end() && clients_.size() >= limits::clients_max)
    why = "this node has reached its client limit";
  else if (known != clients_.end() && !known->second.principal.empty() &&
           known->second.principal != asks.principal)
    why = "another user has a client with this ID";
  else if (!guard.admit(required_right::user))
    why = asks.principal.empty()
              ? "access control is enabled: the client needs a user certificate"
              : "the identity " + asks.principal +
                    " is unknown to this cluster or disabled, or its certificate is revoked";
  else if (known == clients_.end() && !client_shares_.has_room(sharer_of(guard)))
    why = asks.principal + " has reached one user's share of this node's client limit";
  if (!why.empty()) {
    if (refusals_.size() < refusals_max && refusals_.insert(why + msg.cluster).second)
      setup_.log(severity::warning, "rejected a client of cluster " + quoted(msg.cluster) + ": " + why);
    enqueue(self_, msg.answerer, client_refusal{msg.attempt, why});
    return;
  }
  auto& c = clients_[msg.client];
  c.share = client_shares_.add(sharer_of(guard));
  if (c.answerer != msg.answerer) {
    // Of its last connection, of which we may not have heard yet that it is lost.
    stop_streams(c);
    if (c.answerer)
      end_shard_calls(msg.client, c);
    c.answerer = msg.answerer;
    self_->monitor(caf::actor_cast<caf::actor>(msg.answerer));
    setup_.log(severity::info, "accepted an external client");
  }
  c.unfetched = msg.unfetched;
  c.certificate_issued_ms = asks.certificate_issued_ms;
  c.principal = std::move(asks.principal);
  c.shown_token = asks.shown_token;
  c.address = std::move(asks.address);
  enqueue(self_, msg.answerer,
          client_welcome{msg.attempt, setup_.own.node, setup_.own.boot,
                         caf::actor_cast<caf::strong_actor_ptr>(self_), *version,
                         setup_.identity ? setup_.identity() : ""});
  if (!members_.addresses.empty())
    enqueue(self_, msg.answerer, client_members{members_});
  if (is_leaving_)
    enqueue(self_, msg.answerer, pool_results{msg.client, true});
}

void client_service::on(client_members& msg) {
  if (msg.epoch < members_.epoch || msg.addresses == members_.addresses)
    return;
  members_ = std::move(msg);
  for (const auto& [number, c] : clients_)
    enqueue(self_, c.answerer, client_members{members_});
}

void client_service::on(client_commands& msg) {
  const auto known = clients_.find(msg.client);
  // Its connection was lost and came back: it will say hello again.
  if (known == clients_.end())
    return;
  auto& c = known->second;
  const auto replica = setup_.links->own().find(lasting_role(role_kind::replica));
  client_submission good{{}, c.address.empty()};
  good.commands.reserve(msg.list.size());
  std::vector<outcome> bad;
  auto guard = guard_for(c, "command");
  const auto who = sender_of(guard);
  for (auto& one : msg.list) {
    if (!admit_command(guard, one)) {
      bad.push_back({one.id, code_of(guard.denied()), payload{guard.denied().message}});
      continue;
    }
    if (auto wrong = classifier_.check(one)) {
      bad.push_back({one.id, wrong->code, payload{std::move(wrong->message)}});
      continue;
    }
    // Everybody has idempotency keys of his own, as over HTTP.
    if (!one.idempotency.empty())
      one.idempotency.insert(0, owner_name(who) + (one.idempotency.starts_with('\n') ? "" : "\n"));
    auto code = replica ? fault_of(one) : errc::not_founded;
    // A client asks others, and again, until its deadline: nobody has to wait here.
    if (code == errc::ok)
      code = classifier_.verdict(may_, one);
    if (code == errc::ok && one.kind == command_kind::open_session) {
      if (c.openings.size() >= sessions_per_client_max)
        code = errc::overloaded;
      else
        by_opening_[*c.openings.insert(one.id.number.value).first] = msg.client;
    } else if (code == errc::ok && !c.sessions.contains(one.id.session)) {
      if (c.sessions.size() >= sessions_per_client_max) {
        abandon_audits(c, *c.sessions.begin(), UINT64_MAX);
        by_session_.erase({*c.sessions.begin(), c.principal});
        c.sessions.erase(c.sessions.begin());
      }
      c.sessions.insert(one.id.session);
      by_session_[{one.id.session, c.principal}] = msg.client;
    }
    // A resubmitted command has its line already.
    if (code == errc::ok && guard.is_audited() && !c.audited.contains(one.id)) {
      abandon_audits(c, one.id.session, one.done_below);
      if (!begin_audit_of(guard, one)) {
        bad.push_back({one.id, code_of(guard.denied()), payload{guard.denied().message}});
        continue;
      }
      c.audited.emplace(one.id, guard.begun());
    }
    if (code == errc::ok)
      one.who = who, good.commands.push_back(std::move(one));
    else if (code == errc::overloaded && may_.lag.pace == member_pace::lagging)
      bad.push_back({one.id, code, lag_errors::lagging(may_.lag.lag)});
    else
      bad.push_back({one.id, code, {}});
  }
  if (!bad.empty())
    answer(c, std::move(bad));
  if (!good.commands.empty())
    enqueue(self_, replica, setup_.own, std::move(good));
}

void client_service::on(const client_outcomes& msg) {
  std::map<std::uint64_t, std::vector<outcome>> lists;
  // Neighbours mostly belong to one session.
  session_id last;
  std::string whose;
  std::vector<outcome>* list = nullptr;
  for (const auto& one : msg.list) {
    if (one.id.session == session_id{0}) {
      const auto opening = by_opening_.find(one.id.number.value);
      if (opening == by_opening_.end())
        continue;
      lists[opening->second].push_back(one);
      clients_[opening->second].openings.erase(opening->first);
      by_opening_.erase(opening);
      continue;
    }
    if (list == nullptr || one.id.session != last || one.only_for != whose) {
      auto owner = by_session_.find({one.id.session, one.only_for});
      // Where the cluster's level is older than users are, outcomes are for nobody in particular.
      if (owner == by_session_.end() && one.only_for.empty())
        if (owner = by_session_.lower_bound({one.id.session, {}});
            owner != by_session_.end() && owner->first.first != one.id.session)
          owner = by_session_.end();
      list = owner == by_session_.end() ? nullptr : &lists[owner->second];
      last = one.id.session;
      whose = one.only_for;
      if (list != nullptr && lists.size() == 1)
        list->reserve(msg.list.size());
    }
    if (list != nullptr)
      list->push_back(one);
  }
  for (auto& [number, outcomes] : lists)
    if (const auto c = clients_.find(number); c != clients_.end()) {
      audit(c->second, outcomes);
      std::ranges::for_each(outcomes, mark_if_stored_denial);
      answer(c->second, std::move(outcomes));
    }
}

void client_service::audit(client& of, const std::vector<outcome>& outcomes) const {
  for (const auto& one : outcomes) {
    if (const auto begun = of.audited.find(one.id); begun != of.audited.end()) {
      setup_.access->record_outcome(std::move(*begun->second), to_string(one.code), one.body.view());
      of.audited.erase(begun);
    } else if (one.code == errc::forbidden) {
      setup_.access->record_outcome(guard_for(of, "command").entry(), to_string(one.code), one.body.view());
    }
  }
}

void client_service::abandon_audits(client& of, session_id session, std::uint64_t number) const {
  const auto first = of.audited.lower_bound({session, sequence{0}});
  const auto last = of.audited.lower_bound({session, sequence{number}});
  for (auto one = first; one != last; ++one)
    setup_.access->record_outcome(std::move(*one->second), to_string(errc::unknown_outcome));
  of.audited.erase(first, last);
}

void client_service::on(client_queries& msg) {
  const auto known = clients_.find(msg.client);
  if (known == clients_.end())
    return;
  const auto edge = setup_.links->own().find(lasting_role(role_kind::edge));
  const auto has_much_to_take = unfetched(known->second) > unfetched_bytes_max;
  client_requests requests;
  client_answers refused;
  auto guard = guard_for(known->second, "query");
  const auto who = sender_of(guard);
  for (auto& q : msg.list) {
    if (!guard.admit(required_right::data, audit_class::read) || !guard.charge(q.request.size())) {
      refused.list.push_back({q.id, code_of(guard.denied()), payload{guard.denied().message}});
      continue;
    }
    const auto code = !edge                                                           ? errc::not_founded
                      : has_much_to_take || !query_shares_.has_room(sharer_of(guard)) ? errc::overloaded
                      : q.request.size() > limits::command_bytes_max                  ? errc::too_large
                                                                                      : errc::ok;
    if (code != errc::ok) {
      refused.list.push_back({q.id, code, {}});
      continue;
    }
    client_request r;
    r.id = request_token(external_clients, ++query_count_);
    r.kind = q.linearizable ? request_kind::read : request_kind::read_local;
    r.body = std::move(q.request);
    r.who = who;
    r.timeout = std::chrono::milliseconds{std::min<std::uint64_t>(q.timeout_ms, timeout_ms_max)};
    if (guard.is_audited())
      guard.name_keys(r);
    if (!guard.begin_audit()) {
      refused.list.push_back({q.id, code_of(guard.denied()), payload{guard.denied().message}});
      continue;
    }
    queries_[r.id] = asked{msg.client, q.id, guard.begun(), query_shares_.add(sharer_of(guard))};
    requests.list.push_back(std::move(r));
  }
  if (!refused.list.empty())
    enqueue(self_, known->second.answerer, std::move(refused));
  if (!requests.list.empty())
    enqueue(self_, edge, setup_.own, std::move(requests));
}

std::uint64_t client_service::unfetched(const client& of) {
  return of.unfetched ? of.unfetched() : 0;
}

void client_service::on(client_replies& msg) {
  struct part {
    client_answers answers;
    std::size_t bytes = 0;
  };
  std::map<std::uint64_t, part> lists;
  const auto send = [&](std::uint64_t number, part&& one) {
    if (const auto c = clients_.find(number); c != clients_.end())
      enqueue(self_, c->second.answerer, std::move(one.answers));
  };
  for (auto& r : msg.list) {
    // The node has caught up for a stream.
    if (const auto waiting = streams_.find(r.id); waiting != streams_.end()) {
      auto guard = guard_for(clients_.at(waiting->second.client), "watch");
      if (r.code == errc::ok)
        open_stream(r.id, guard);
      else
        end_stream(r.id, r.code, std::string{r.body.view()});
      continue;
    }
    const auto found = queries_.find(query_notice::query_of(r.id));
    if (found == queries_.end())
      continue;
    if (query_notice::is_notice(r.id)) {
      lists[found->second.client].answers.list.push_back(
          {query_notice::id_for(found->second.id), r.code, {}});
      continue;
    }
    if (found->second.audited)
      setup_.access->record_outcome(*found->second.audited, to_string(r.code), r.body.view());
    else if (const auto c = clients_.find(found->second.client);
             r.code == errc::forbidden && c != clients_.end())
      setup_.access->record_outcome(guard_for(c->second, "query").entry(), to_string(r.code), r.body.view());
    if (r.body.size() > answer_bytes_max) {
      r.code = errc::too_large;
      r.body = payload{"the response has " + std::to_string(r.body.size()) + " bytes; the limit is " +
                       std::to_string(answer_bytes_max)};
    }
    // Not all in one message: what is too long for a frame would end the connection.
    auto& to = lists[found->second.client];
    if (to.bytes > 0 && to.bytes + r.body.size() > message_bytes_max)
      send(found->second.client, std::exchange(to, {}));
    to.bytes += r.body.size();
    to.answers.list.push_back({found->second.id, r.code, std::move(r.body)});
    queries_.erase(found);
  }
  for (auto& [number, one] : lists)
    send(number, std::move(one));
}

void client_service::on(client_withdraw& msg) {
  const auto known = clients_.find(msg.client);
  const auto replica = setup_.links->own().find(lasting_role(role_kind::replica));
  if (known == clients_.end() || !replica)
    return;
  std::erase_if(msg.ids, [&](const command_id& id) { return !known->second.sessions.contains(id.session); });
  if (!msg.ids.empty())
    enqueue(self_, replica, setup_.own, client_withdrawal{std::move(msg.ids), known->second.principal});
}

void client_service::answer(const client& to, std::vector<outcome> list) {
  for (auto& one : list) {
    translate_error(one.code, one.body);
    if (one.id.session != session_id{0})
      setup_.counts->add(one.code);
  }
  enqueue(self_, to.answerer, client_results{setup_.own.node, setup_.own.boot, std::move(list)});
}

void client_service::lost(const caf::actor_addr& source) {
  for (const auto& [number, c] : clients_)
    if (c.answerer == source) {
      forget(number);
      return;
    }
}

void client_service::forget(std::uint64_t number) {
  const auto c = clients_.find(number);
  for (const auto session : c->second.sessions) {
    abandon_audits(c->second, session, UINT64_MAX);
    by_session_.erase({session, c->second.principal});
  }
  for (const auto opening : c->second.openings)
    by_opening_.erase(opening);
  stop_streams(c->second);
  end_shard_calls(number, c->second);
  end_pool_calls(number, c->second);
  clients_.erase(c);
}

client_service_actor spawn_client_service(caf::actor_system& system, caf::execution_unit* loop,
                                          client_service_setup setup) {
  using impl = client_service_actor::stateful_impl<client_service>;
  return loop != nullptr ? system.spawn<io_bound<impl>>(loop, std::move(setup))
                         : system.spawn<impl>(std::move(setup));
}

}  // namespace quorate
