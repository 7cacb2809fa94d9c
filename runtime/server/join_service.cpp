// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/join_service.hpp"

#include "actors/ensure.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/ports/auth/access_control.hpp"
#include "runtime/ports/http/pages/pages.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// For a request that names none. The connection is closed after `transport_guard::handshake_within`.
constexpr std::chrono::milliseconds join_answer_timeout{1'000};

audit_entry audit_entry_of(const join_request& request) {
  return {.principal = request.principal,
          .via = "peer port",
          .address = request.address,
          .action = request.method + " " + request.target.substr(0, request.target.find('?'))};
}

bool is_needed_to_join(const join_request& request) {
  const auto action = audit_entry_of(request).action;
  return action == "GET /cluster" || action == "GET /cluster/welcome" || action == "POST /cluster/nodes";
}

/// Without a program's own routes, which may match the same targets.
std::vector<http_page> pages_for_joining() {
  std::vector<http_page> pages;
  std::ranges::copy_if(http_pages(), std::back_inserter(pages), [](const http_page& page) {
    return !page.is_custom &&
           (page.path == "/cluster" || page.path == "/cluster/welcome" || page.path == "/cluster/nodes");
  });
  return pages;
}

bool is_known_disk(const edge_backend& backend, const member& node) {
  const auto record = backend.monitor->status_of_cluster().record;
  const auto* known = record ? find_disk(*record, node.disk) : nullptr;
  return known != nullptr && known->name() == node.name;
}

join_response join_response_of(http_answer answer) {
  return {answer.status, std::move(answer.body)};
}

}  // namespace

join_service::join_service(edge_backend backend, settings given)
    : backend_(backend), settings_(std::move(given)), pages_(pages_for_joining()), routes_(pages_) {}

void join_service::submit(join_request request, responder respond) {
  run_later([this, request = std::move(request), respond = std::move(respond)] { serve(request, respond); });
}

void join_service::stop() {
  std::unique_lock lock{mutex_};
  const auto worker = std::move(worker_);
  lock.unlock();
}

void join_service::run_later(std::function<void()> work) {
  const std::lock_guard lock{mutex_};
  if (worker_)
    static_cast<void>(worker_->add([this, work = std::move(work)] { settings_.guard(work); }));
}

std::optional<http_answer> join_service::refusal_of(const join_request& request) const {
  if (!is_needed_to_join(request))
    return error_answer(http_error::forbidden, "The peer port serves only the requests of a joining node.");
  if (settings_.has_tls && !request.principal.starts_with(node_prefix))
    return error_answer(http_error::forbidden,
                        "Joining through the peer port requires a node's certificate.");
  return std::nullopt;
}

void join_service::serve(const join_request& request, const responder& respond) {
  if (auto refusal = refusal_of(request)) {
    // Other actions are the caller's free text.
    if (is_needed_to_join(request))
      backend_.data->access()->record_outcome(audit_entry_of(request), error_code_of(*refusal));
    return respond(join_response_of(std::move(*refusal)));
  }
  auto routed = routes_.find({request.method, request.target, request.body}, backend_, join_answer_timeout);
  if (auto* answer = std::get_if<http_answer>(&routed))
    return respond(join_response_of(std::move(*answer)));
  add_node(request, std::get<http_call>(routed), respond);
}

void join_service::add_node(const join_request& request, const http_call& call, const responder& respond) {
  ENSURE(call.reconfiguration != nullptr, "a joining node's request is no reconfiguration");
  auto entry = audit_entry_of(request);
  entry.principal = std::string{node_prefix} + call.reconfiguration->node.name;
  if (settings_.has_tls && request.principal != entry.principal) {
    const auto reason = request.principal + " may only add itself.";
    backend_.data->access()->record_outcome(audit_entry_of(request), "forbidden", reason);
    return respond(join_response_of(error_answer(http_error::forbidden, reason)));
  }
  if (const auto rules = backend_.data->access()->rules();
      !settings_.has_tls && rules && rules->judged() &&
      !is_known_disk(backend_, call.reconfiguration->node)) {
    constexpr std::string_view reason =
        "This cluster has access control and no TLS, so a node needs an administrator's "
        "token to join: start it with --join-token-file.";
    backend_.data->access()->record_outcome(audit_entry_of(request), "forbidden", reason);
    return respond(join_response_of(error_answer(http_error::unauthenticated, reason)));
  }
  entry.outcome = "begun";
  if (!backend_.data->access()->record(entry))
    return respond(join_response_of(
        error_answer(http_error::audit_failed,
                     "The request could not be recorded in the node's audit log; not executed.")));
  const auto finish = [this, entry, respond, page = call.page](const reconfiguration_reply& reply) {
    auto answer =
        reply.code == errc::ok ? page->reconfigured(reply) : error_answer(reply.code, reply.message);
    backend_.data->access()->record_outcome(entry, error_code_of(answer));
    respond(join_response_of(std::move(answer)));
  };
  backend_.admin->reconfigure({*call.reconfiguration, call.request.timeout, principal{entry.principal}},
                              [self = shared_from_this(), finish](reconfiguration_reply reply) {
                                self->run_later(std::bind_front(finish, std::move(reply)));
                              });
}

}  // namespace quorate
