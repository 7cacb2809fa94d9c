// SPDX-License-Identifier: BSD-3-Clause
// Authenticates, rate-limits and audits external clients' calls to shards. The router authorizes them.
#include "runtime/messages/stored_texts.hpp"
#include "runtime/ports/native/client_responses.hpp"
#include "runtime/ports/native/client_service.hpp"
#include "runtime/routing/external_admission.hpp"

namespace quorate {

using namespace client_responses;

namespace {

constexpr std::size_t shard_audits_max = 65'536;  // of one client; a member does not answer calls that expire

/// The request as the audit log describes it.
client_request audited_request(const shard_row& row, request_kind kind, const std::string& key,
                               const payload& body) {
  client_request request;
  request.kind = kind;
  request.key = key;
  request.shards.keyspace = row->keyspace();
  if (const auto parts = split_scope(body.view()))
    request.body = body.slice(parts->body);
  return request;
}

command_id id_of_query(token id) {
  return {no_session, sequence{id.value}};
}

}  // namespace

void client_service::on(routes_request& msg) {
  const auto known = clients_.find(msg.client);
  if (known == clients_.end())
    return;
  const auto router = setup_.links->own().find(lasting_role(role_kind::router));
  auto guard = guard_for(known->second, "routes");
  routes_reply refusal{msg.client, msg.id, errc::not_founded, {}, {msg.keyspace}};
  if (!guard.admit(required_right::user) || !guard.charge(0)) {
    refusal.code = code_of(guard.denied());
    refusal.why = guard.denied().message;
  } else if (router) {
    enqueue(self_, router, setup_.own, std::move(msg));
    return;
  }
  enqueue(self_, known->second.answerer, std::move(refusal));
}

void client_service::on(const routes_reply& msg) {
  if (const auto known = clients_.find(msg.client); known != clients_.end())
    enqueue(self_, known->second.answerer, msg);
}

void client_service::on(shard_calls& msg) {
  const auto known = clients_.find(msg.caller);
  if (known == clients_.end())
    return;
  auto& c = known->second;
  const auto router = setup_.links->own().find(lasting_role(role_kind::router));
  auto guard = guard_for(c, "keyspace");
  shard_replies refused{msg.caller};
  if (!router) {
    refused = external_admission::refuse(msg, errc::moved, {});
  } else if (!guard.admit(required_right::data)) {
    refused = external_admission::refuse(msg, code_of(guard.denied()), payload{guard.denied().message});
  } else {
    const auto view = setup_.shards ? setup_.shards() : nullptr;
    std::vector<group_calls> admitted;
    for (auto& calls : msg.list) {
      const auto was_probe = calls.is_probe();
      auto denied = admit(c, calls, view ? view->map->find(calls.group) : nullptr);
      if (was_probe || !calls.is_probe())
        admitted.push_back(std::move(calls));
      if (!denied.refusals.empty() || !denied.answers.empty() || !denied.parts.empty())
        refused.list.push_back(std::move(denied));
    }
    msg.list = std::move(admitted);
    if (!msg.list.empty())
      enqueue(self_, router, setup_.own,
              external_calls{sender_of(guard), {msg.caller, std::move(msg.list), false, msg.relay_to}});
  }
  refused.relayed = msg.relay_to;
  if (!refused.list.empty())
    enqueue(self_, c.answerer, std::move(refused));
}

group_replies client_service::admit(client& c, group_calls& calls, const shard_row& row) {
  group_replies denied{calls.group};
  const auto begin_audit = [&](request_guard& guard, const command_id& id, request_kind kind,
                               const std::string& key, const payload& body) {
    // A repeated call has its line already.
    if (!guard.is_audited() || c.shard_audits.contains({calls.group, id}))
      return true;
    if (row)
      guard.name_keys(audited_request(row, kind, key, body));
    if (!guard.begin_audit())
      return false;
    if (c.shard_audits.size() >= shard_audits_max)
      setup_.access->record_outcome(std::move(*c.shard_audits.extract(c.shard_audits.begin()).mapped()),
                                    to_string(errc::unknown_outcome));
    c.shard_audits.emplace(std::pair{calls.group, id}, guard.begun());
    return true;
  };
  if (!calls.commands.empty()) {
    auto guard = guard_for(c, "command");
    std::erase_if(calls.commands, [&](const command_call& call) {
      const auto& one = call.what;
      const auto audited = one.kind == command_kind::machine ? audit_class::write : audit_class::never;
      if (guard.admit(required_right::data, audited) && guard.charge(one.key.size() + one.body.size()) &&
          begin_audit(guard, one.id, request_kind::write, one.key, one.body))
        return false;
      denied.refusals.push_back({one.id, code_of(guard.denied()), payload{guard.denied().message}});
      return true;
    });
  }
  if (!calls.queries.empty()) {
    auto guard = guard_for(c, "query");
    const auto has_much_to_take = unfetched(c) > unfetched_bytes_max;
    std::erase_if(calls.queries, [&](const query_call& q) {
      if (has_much_to_take)
        denied.answers.push_back({q.id, errc::overloaded, {}});
      else if (guard.admit(required_right::data, audit_class::read) && guard.charge(q.request.size()) &&
               begin_audit(guard, id_of_query(q.id), request_kind::read, {}, q.request))
        return false;
      else
        denied.answers.push_back({q.id, code_of(guard.denied()), payload{guard.denied().message}});
      return true;
    });
  }
  std::erase_if(calls.streams, [&](const stream_call& call) {
    if (call.what != stream_call::step::begin)
      return false;
    auto guard = guard_for(c, "watch", row ? std::string_view{row->keyspace()} : std::string_view{});
    if (guard.admit(required_right::data, audit_class::read) && guard.charge(0) && guard.begin_audit())
      return false;
    denied.parts.push_back({0, 0, {call.id, {}, code_of(guard.denied()), payload{guard.denied().message}}});
    return true;
  });
  return denied;
}

void client_service::on(external_replies& msg) {
  const auto known = clients_.find(msg.replies.caller);
  if (known == clients_.end())
    return;
  auto& c = known->second;
  for (auto& group : msg.replies.list) {
    const auto finish = [&](std::string_view operation, const command_id& id, errc& code, payload& body) {
      if (const auto begun = c.shard_audits.extract({group.group, id}))
        setup_.access->record_outcome(std::move(*begun.mapped()), to_string(code), body.view());
      else if (code == errc::forbidden)
        setup_.access->record_outcome(guard_for(c, operation).entry(), to_string(code), body.view());
      translate_error(code, body);
    };
    for (auto* list : {&group.outcomes, &group.refusals})
      for (auto& one : *list) {
        finish("command", one.id, one.code, one.body);
        if (one.id.session != session_id{0})
          setup_.counts->add(one.code);
      }
    for (auto& one : group.answers)
      finish("query", id_of_query(one.id), one.code, one.body);
    // No query has the ID of a stream.
    for (auto& one : group.parts)
      if (one.part.code != errc::ok)
        finish("watch", id_of_query(one.part.id), one.part.code, one.part.why);
  }
  enqueue(self_, c.answerer, std::move(msg.replies));
}

void client_service::end_shard_calls(std::uint64_t number, client& of) {
  for (auto& [id, entry] : std::exchange(of.shard_audits, {}))
    setup_.access->record_outcome(std::move(*entry), to_string(errc::unknown_outcome));
  if (const auto router = setup_.links->own().find(lasting_role(role_kind::router)))
    enqueue(self_, router, setup_.own, external_gone{number});
}

}  // namespace quorate
