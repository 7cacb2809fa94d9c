// SPDX-License-Identifier: BSD-3-Clause
// Authenticates, rate-limits and audits external clients' calls of pools. The router authorizes them.
#include "runtime/ports/native/client_responses.hpp"
#include "runtime/ports/native/client_service.hpp"

#include <utility>

namespace quorate {

using namespace client_responses;

status client_service::admit(client& c, const pool_request& call, request_guard& guard) {
  if (has_verb(call.body, pool_verb::cancel))
    return {};
  if (unfetched(c) > unfetched_bytes_max)
    return failure{errc::overloaded, "this client has not fetched its earlier responses"};
  auto is_admitted = guard.admit(required_right::data, audit_class::write) && guard.charge(call.body.size());
  if (is_admitted && guard.is_audited()) {
    client_request request;
    request.body = call.body;
    request.for_pool = true;
    guard.name_keys(request);
    is_admitted = guard.begin_audit();
    if (is_admitted)
      c.pool_audits.insert_or_assign(call.id, guard.begun());
  }
  return is_admitted ? status{} : failure{code_of(guard.denied()), guard.denied().message};
}

void client_service::on(pool_requests& msg) {
  const auto known = clients_.find(msg.client);
  // To the pool router, the number 0 stands for the node's gateways.
  if (known == clients_.end() || msg.client == 0)
    return;
  auto& c = known->second;
  const auto& roles = setup_.links->own();
  const auto router = roles.find(lasting_role(role_kind::pool_router))
                          ? roles.find(lasting_role(role_kind::router))
                          : nullptr;
  pool_results refused{msg.client};
  if (!router || msg.round <= c.returned_round) {
    c.returned_round = std::max(c.returned_round, msg.round);
    const payload why{setup_.has_pool_roles ? "this node has no cluster yet"
                                            : "this node's program has no pools"};
    for (const auto& call : msg.list)
      refused.list.push_back(
          {call.id, setup_.has_pool_roles ? errc::not_founded : errc::invalid_command, true, false, why});
  } else {
    auto guard = guard_for(c, "call");
    std::erase_if(msg.list, [&](const pool_request& call) {
      auto denied = admit(c, call, guard);
      if (denied)
        refused.list.push_back({call.id, denied->code, false, false, payload{std::move(denied->message)}});
      return denied.has_value();
    });
    c.pool_user = guard.who().name;
    enqueue(self_, router, setup_.own, pool_submission{guard.who(), std::move(msg)});
  }
  if (!refused.list.empty())
    enqueue(self_, c.answerer, std::move(refused));
}

void client_service::on(pool_results& msg) {
  if (msg.is_leaving) {
    is_leaving_ = true;
    for (const auto& [number, c] : clients_)
      enqueue(self_, c.answerer, pool_results{number, true});
    return;
  }
  const auto known = clients_.find(msg.client);
  if (known == clients_.end())
    return;
  auto& c = known->second;
  pool_results part{msg.client};
  part.list.reserve(msg.list.size());
  std::size_t bytes = 0;
  for (auto& result : msg.list) {
    const auto why = result.code == errc::ok ? std::string_view{} : result.body.view();
    if (const auto begun = c.pool_audits.extract(result.id))
      setup_.access->record_outcome(std::move(*begun.mapped()), to_string(result.code), why);
    else if (result.code == errc::forbidden)
      setup_.access->record_outcome(guard_for(c, "call").entry(), to_string(result.code), why);
    if (bytes > 0 && bytes + result.body.size() > message_bytes_max) {
      enqueue(self_, c.answerer, std::exchange(part, {msg.client}));
      bytes = 0;
    }
    bytes += result.body.size();
    part.list.push_back(std::move(result));
  }
  enqueue(self_, c.answerer, std::move(part));
  if (!c.is_backlogged)
    watch_backlog(msg.client);
}

void client_service::watch_backlog(std::uint64_t number) {
  // The rest of the limit is for the responses of the calls that are open.
  constexpr auto backlog_bytes_max = unfetched_bytes_max / 2;
  const auto known = clients_.find(number);
  const auto is_gone = known == clients_.end();
  const auto is_full = !is_gone && unfetched(known->second) > backlog_bytes_max;
  if (is_gone || std::exchange(known->second.is_backlogged, is_full) != is_full)
    if (const auto router = setup_.links->own().find(lasting_role(role_kind::pool_router)))
      enqueue(self_, router, setup_.own, client_backlog{number, is_full});
  if (is_full)
    self_->run_delayed(std::chrono::milliseconds{10}, [this, number] { watch_backlog(number); });
}

void client_service::end_pool_calls(std::uint64_t number, client& of) {
  if (const auto router = setup_.links->own().find(lasting_role(role_kind::router)); router && of.pool_user) {
    pool_submission gone{
        {}, {.client = number, .has_left = true, .list = {{.body = pool_cancellation{false}.encode()}}}};
    gone.who.name = *of.pool_user;
    enqueue(self_, router, setup_.own, std::move(gone));
  }
  for (auto& [id, entry] : std::exchange(of.pool_audits, {}))
    setup_.access->record_outcome(std::move(*entry), to_string(errc::unknown_outcome));
}

}  // namespace quorate
