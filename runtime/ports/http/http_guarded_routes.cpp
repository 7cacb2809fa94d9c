// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/http_guarded_routes.hpp"

#include "runtime/access/keyspace_needs.hpp"
#include "runtime/ports/http/cross_origin.hpp"
#include "runtime/ports/http/foreign_page.hpp"
#include "runtime/ports/http/http_access.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

void add_needs(stream_wish& stream) {
  auto need = stream.key ? access_need::key(access_verb::read, *stream.key)
                         : access_need{access_verb::read, 0, stream.prefix, end_of_prefix(stream.prefix)};
  need.service = stream.service;
  stream.needs.push_back(std::move(need));
  if (const auto& part = stream.shards; !part.keyspace.empty())
    place_in_keyspace(stream.needs, part.keyspace, part.machine);
}

bool authorize_slow_page(request_guard& guard, http_call& call) {
  auto& slow = *call.slow;
  if (slow.password) {
    if (!guard.authenticate_as(slow.guesses_for, *slow.password))
      return false;
    call.request.who = guard.who();
    slow.guesses_for.clear();
  }
  if (!slow.guesses_for.empty() && !guard.count_attempt(slow.guesses_for))
    return false;
  if (!slow.draft)
    return true;
  adopt(call, std::move(*slow.draft));
  if (!slow.work)
    call.slow.reset();
  return guard.authorize(call.request);
}

bool authorize_call(request_guard& guard, http_call& call) {
  if (call.slow)
    return authorize_slow_page(guard, call);
  if (call.reconfiguration)
    return guard.authorize_reconfiguration(*call.reconfiguration);
  // An endpoint for writes may turn a request into a query, which is audited as a read.
  if (call.page->right == page_right::content && call.page->kind == page_class::write &&
      call.request.kind != request_kind::write && !guard.admit(required_right::data, audit_class::read))
    return false;
  if (call.then) {
    call.then->stream.shards = call.request.shards;
    add_needs(call.then->stream);
  }
  if (!call.stream)
    return guard.authorize(call.request);
  call.request.who = guard.who();
  if (call.page->right != page_right::content)
    return true;
  add_needs(*call.stream);
  return guard.authorize(call.stream->needs);
}

/// Load balancers call these under any name.
bool is_probe(const http_page& page) {
  return page.path == "/livez" || page.path == "/readyz" || page.path == "/healthz";
}

bool may_act_at_once(const http_page& page) {
  const auto takes_key = std::ranges::count(page.parameters, "key") > 0;
  return page.kind == page_class::at_once || page.right == page_right::backup ||
         (page.right == page_right::admin && !takes_key);
}

guarded_routes::update_keyspaces update_for(look_up_keyspaces lookup, const client_request& request) {
  if (lookup.briefly)
    return {std::min<duration>(request.timeout, std::chrono::seconds{1})};
  return {request.timeout, request.wait};
}

}  // namespace

guarded_routes::guarded_routes(const http_options& options, const edge_backend& backend)
    : options_(options), backend_(backend), routes_(options.pages), control_(backend.data->access()) {}

bool guarded_routes::admit(request_guard& guard, const http_page& page, const http_request& request) const {
  if (is_from_foreign_page(request.fields) && !request.fields.is_from_allowed_origin &&
      request.method != "GET" && request.method != "HEAD")
    return guard.forbid("Cross-site request rejected; not executed. List the page's origin in "
                        "cluster.allowed-origins, or have the proxy pass on the Host header.");
  if (page.path == options_.open_page)
    return true;
  // A request that has waited for a lookup of keyspaces was charged before that.
  if (!guard.admit(right_of(page.right), audit_class_of(page, request.method)) ||
      (!request.keyspace_lookup && !guard.charge(request.body.size())))
    return false;
  // For the other handlers the audit waits until the request is authorized and its keys are known.
  return !may_act_at_once(page) || guard.begin_audit();
}

std::optional<http_answer> guarded_routes::refuse_misdirected(const http_page& page,
                                                              const request_fields& fields,
                                                              bool is_enforced) const {
  if (!is_enforced && !options_.hosts.allows(fields.host) && !is_probe(page))
    return error_answer(
        http_error::unknown_host,
        "This node has no TLS and no users, so it refuses host names that it does not know; not "
        "executed. List the name in cluster.allowed-hosts.");
  if (fields.cluster.empty() || fields.cluster == any_cluster)
    return std::nullopt;
  const auto own = backend_.monitor->cluster_identity();
  if (own.empty() || own == fields.cluster)
    return std::nullopt;
  return error_answer(
      http_error::wrong_cluster,
      "This node belongs to another cluster than the request names, or to a restored or recovered "
      "copy of it; not executed. Check the client's endpoints, and restart it.");
}

guarded_routes::resolution guarded_routes::resolve(http_request& request, std::string_view certificate,
                                                   std::string_view address, bool current) const {
  if (request.fields.is_from_allowed_origin) {
    if (request.method == "OPTIONS")
      return {cross_origin::preflight_answer(), nullptr};
    certificate = {};  // also without access control
  }
  request_guard guard{
      *control_, {address, request.method, request.target.substr(0, request.target.find('?'))}, current};
  const http_page* page = nullptr;
  if (guard.authenticate(guard.enforced() ? credentials_of(request.fields, certificate)
                                          : client_credentials{.certificate = certificate})) {
    request.who = guard.who();
    const auto check_page = [&](const http_page& found) -> std::optional<http_answer> {
      page = &found;
      if (auto refusal = refuse_misdirected(found, request.fields, guard.enforced()))
        return refusal;
      if (!admit(guard, found, request))
        return http_answer{};  // replaced below
      if (guard.enforced() && guard.who().name.empty() &&
          request.body.size() > options_.anonymous_body_bytes_max)
        return too_large_answer("body of a request without credentials", "anonymous_body_bytes_max",
                                options_.anonymous_body_bytes_max);
      return std::nullopt;
    };
    auto routed = routes_.find(request, backend_, options_.answer_timeout, std::cref(check_page));
    if (auto* call = std::get_if<http_call>(&routed)) {
      if (call->lookup)
        return {update_for(*call->lookup, call->request), page};
      if (authorize_call(guard, *call) && guard.begin_audit()) {
        call->audited = guard.begun();
        call->is_from_allowed_origin = request.fields.is_from_allowed_origin;
        if (!guard.enforced())
          call->ignored_authorization.emplace(std::string{request.fields.authorization});
        return {std::move(*call), page};
      }
    } else if (guard.next() == request_guard::step::proceed) {
      auto& answer = std::get<http_answer>(routed);
      if (guard.is_audited() || answer.status == 403)
        control_->record_outcome(guard.entry(), error_code_of(answer));
      return {std::move(answer), page};
    }
  }
  if (guard.next() == request_guard::step::catch_up)
    return {catch_up{}, page};
  if (guard.next() == request_guard::step::verify_password)
    return {verify_password{guard.pending_password(), guard.entry(), offers_basic(request.fields),
                            page != nullptr && page->right != page_right::anybody},
            page};
  // A node with an empty disk does not know the scraper's user. This reveals only what /readyz tells anybody.
  if (guard.denied().reason == denial_reason::rules_outdated && page != nullptr && page->path == "/metrics" &&
      !backend_.data->health().ok)
    return {http_answer{.body = "# TYPE quorate_ready gauge\nquorate_ready 0\n",
                        .type = "text/plain; version=0.0.4"},
            page};
  return {answer_of(guard.denied(), request.fields), page};
}

http_answer guarded_routes::reject(const verify_password& pending, const denial& why) const {
  control_->record_outcome(pending.audited, outcome_of(why.reason));
  return response_to(pending, why);
}

http_answer guarded_routes::response_to(const verify_password& pending, const denial& why) {
  // A 401 would tell the client that its token is invalid.
  if (pending.is_confirmation && why.reason == denial_reason::wrong_credentials)
    return error_answer(http_error::forbidden, "The current password is wrong; not executed.");
  return answer_of(why, pending.offer_basic);
}

void adopt(http_call& call, own_request made) {
  made.request.timeout = call.request.timeout;
  made.request.wait = call.request.wait;
  made.request.line = call.request.line;
  if (made.request.about_users)
    made.request.idempotency = std::move(call.request.idempotency);
  if (made.request.who.name.empty())
    made.request.who = std::move(call.request.who);
  else if (call.audited)
    call.audited->principal = made.request.who.name;
  call.request = std::move(made.request);
  call.answer = std::move(made.answer);
  call.follow_up = std::move(made.follow_up);
}

}  // namespace quorate
