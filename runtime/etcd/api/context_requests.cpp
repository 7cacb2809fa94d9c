// SPDX-License-Identifier: BSD-3-Clause
// Connects calls to the port's request channel: credentials, errors and responses in etcd's terms.
#include "runtime/etcd/api/context.hpp"

#include "runtime/etcd/api/wire.hpp"
#include "runtime/machines/kv/again_query.hpp"
#include "runtime/messages/error_detail.hpp"

#include <algorithm>

namespace quorate::etcd {

namespace {

constexpr std::string_view audit_operation = "etcd";
constexpr std::chrono::seconds request_timeout_max{60};

std::string_view path_of(const grpc_call& call) {
  return call.method() != nullptr ? std::string_view{call.method()->path} : "/metrics";
}

bool authenticate_call(request_guard& guard, const grpc_call& call) {
  std::string_view token;
  if (guard.enforced()) {
    token = call.metadata("token");
    if (token.empty())
      token = call.metadata("authorization");
    if (constexpr std::string_view scheme = "Bearer "; token.starts_with(scheme))
      token.remove_prefix(scheme.size());
  }
  // As in etcd, a token overrides the certificate.
  if (!token.empty())
    return guard.authenticate({.token = token, .has_certificate = !call.peer_identity().empty()});
  return guard.authenticate(
      {.certificate = call.peer_identity(), .certificate_issued_ms = call.certificate_issued_ms()});
}

std::string_view audit_outcome_of(grpc_code code) {
  if (code == grpc_code::ok)
    return "ok";
  return code == grpc_code::permission_denied ? "forbidden" : to_string(code);
}

request_source source_of(const grpc_call& call) {
  return {call.peer_address(), std::string{audit_operation}, std::string{path_of(call)}};
}

}  // namespace

/// A request to the store. Either `respond` answers the call, or `done` gets the reply.
class context::call_origin final : public request_origin {
public:
  call_origin(context& node, grpc_call_ptr call, responder respond)
      : node_(node), call_(std::move(call)), respond_(respond) {}
  /// `call` may be null.
  call_origin(context& node, grpc_call_ptr call, reply_handler done)
      : node_(node), call_(std::move(call)), done_(std::move(done)) {}

  void respond(request_result& result) override {
    const auto& reply = result.reply;
    if (!done_ && result.may_wait && !call_->has_room(reply.body.size()) && reply.body.size() > reserved_) {
      result.missing_room = reply.body.size();
      return;
    }
    if (call_)
      node_.report(*call_, result);
    if (done_)
      done_(reply);
    // Go's client repeats a read after any `unavailable`, but a write or a Txn only after errors::not_executed.
    else if (reply.code == errc::no_quorum && has_reason(reply.body, error_reason::lagging) &&
             result.request.kind == request_kind::read && !path_of(*call_).ends_with("/Txn"))
      fail(*call_, own_error(grpc_code::unavailable, reply.body.view()));
    else if (reply.code != errc::ok)
      fail(*call_, error_of(reply.code, reply.body));
    else
      respond_(node_, call_, result.request.body, result.request.who, reply.body.view());
  }

  [[nodiscard]] bool is_gone() const override { return !done_ && call_->ended(); }
  [[nodiscard]] request_source source() const override {
    return call_ ? source_of(*call_) : request_source{.operation = std::string{audit_operation}};
  }
  [[nodiscard]] bool authenticate(request_guard& guard) const override {
    return authenticate_call(guard, *call_);
  }
  void deny(const denial& why) override { fail(*call_, error_of(why)); }

  [[nodiscard]] payload result_query(const client_request& command, const payload& answer) const override {
    if (command.about_users)
      return {};
    const auto query = kvs::again_query(node_.message_in(command.body), answer.view(), true);
    return node_.store_request(request_kind::read, query).body;
  }

  [[nodiscard]] bool await_room(std::size_t bytes, const std::function<void()>& ready) override {
    reserved_ = bytes;
    call_->when_room(bytes, ready);
    return true;
  }

private:
  context& node_;
  grpc_call_ptr call_;
  responder respond_ = nullptr;
  reply_handler done_;
  std::size_t reserved_ = 0;  ///< for the response
};

// --- access control ------------------------------------------------------------------------------

void context::authorize(const grpc_call_ptr& call, access_check check, std::function<void(caller)> done) {
  const auto current = check.is_current;
  const auto conclude = std::make_shared<std::function<void(caller)>>(std::move(done));
  const auto steps = std::make_shared<repeatable_check>();
  steps->source = source_of(*call);
  if (!check.subject.empty())
    steps->source.object.append(" ").append(check.subject);
  steps->run = [call, wanted = std::move(check), charged = false](request_guard& guard) mutable {
    if (!authenticate_call(guard, *call) || !guard.admit(wanted.right, wanted.audited))
      return false;
    charged = charged || guard.charge(wanted.bytes);
    return charged && (wanted.needs.empty() || guard.authorize(wanted.needs)) &&
           (!wanted.more || wanted.more(guard)) && guard.begin_audit();
  };
  steps->passed = [this, call, conclude](const request_guard& guard) {
    if (auto begun = guard.begun()) {
      // A stream of requests may be checked any number of times before it ends.
      if (call->method() == nullptr || call->method()->on_open)
        access_->record_outcome(*begun, "ok");
      else
        audited_.emplace(call.get(), std::move(begun));
    }
    (*conclude)({std::nullopt, guard.who()});
  };
  steps->denied = [conclude](const denial& why) { (*conclude)({error_of(why)}); };
  steps->is_gone = [call] { return call->ended(); };
  steps->dropped = [conclude] { (*conclude)({own_error(grpc_code::cancelled, "the call has ended")}); };
  channel_.checks().check(steps, current);
}

void context::admit(const grpc_call_ptr& call, access_check check, std::function<void(principal)> done) {
  authorize(call, std::move(check), [call, done = std::move(done)](caller result) {
    if (result.denied)
      fail(*call, *result.denied);
    else
      done(std::move(result.who));
  });
}

bool context::run_aside(std::function<void()> work, std::function<void()> done) {
  return channel_.run_aside(std::move(work), std::move(done));
}

void context::end_call(const grpc_call& call, grpc_code code) {
  if (call.method() != nullptr) {
    traffic_.count_call(*call.method(), code, server_.now() - call.started());
    traffic_.end_stream(call);
  }
  while (!audited_.empty()) {
    const auto entry = audited_.extract(&call);
    if (!entry)
      break;
    access_->record_outcome(*entry.mapped(), audit_outcome_of(code));
  }
}

// --- requests to the node ------------------------------------------------------------------------

std::string context::begin_body(std::size_t size) const {
  constexpr std::size_t framing_bytes = 16;
  std::string body;
  body.reserve(size + framing_bytes);
  if (has_services_)
    body.push_back(static_cast<char>(key_value_service));
  return body;
}

client_request context::store_request(request_kind kind, std::string_view message) const {
  auto body = begin_body(message.size());
  body += message;
  client_request request;
  request.kind = kind;
  request.body = payload{std::move(body)};
  return request;
}

client_request context::store_request(request_kind kind, std::uint32_t field,
                                      std::string_view content) const {
  std::string message;
  append_bytes(message, field, content);
  return store_request(kind, message);
}

std::string_view context::message_in(const payload& body) const {
  return body.view().substr(has_services_ ? 1 : 0);
}

duration context::timeout_of(const grpc_call& call) const {
  const auto deadline = call.deadline();
  if (!deadline)
    return options_.request_timeout;
  return std::clamp<duration>(*deadline - server_.now(), std::chrono::milliseconds{1}, request_timeout_max);
}

void context::execute(const grpc_call_ptr& call, client_request request, responder respond) {
  request.timeout = timeout_of(*call);
  // A client without a deadline would rather wait for its turn than fail.
  const auto patience = call->deadline() ? duration{} : duration{request_timeout_max};
  channel_.execute(std::move(request), std::make_unique<call_origin>(*this, call, respond), patience);
}

void context::submit(client_request request, reply_handler done) {
  submit(nullptr, std::move(request), std::move(done));
}

void context::submit(const grpc_call_ptr& call, client_request request, reply_handler done) {
  submit_options how{.is_metered = request.kind == request_kind::write && !request.about_users};
  channel_.submit(std::move(request), std::make_unique<call_origin>(*this, call, std::move(done)),
                  std::move(how));
}

void context::catch_up(duration timeout, reply_handler done) {
  auto query = request_guard::catch_up_query(timeout);
  query.timeout = timeout;
  submit(std::move(query), std::move(done));
}

void context::end_turn() {
  channel_.flush();
}

void context::deliver(std::vector<client_reply> replies) {
  channel_.deliver(std::move(replies));
}

void context::report(const grpc_call& call, const request_result& result) {
  auto trace = read_trace_context(call.metadata("traceparent"), call.metadata("tracestate"));
  if (!trace)
    trace = channel_.reporter().sample();
  const time_point began = call.started().time_since_epoch();
  const auto is_slow = now() - began >= options_.slow_request;
  if (!is_slow && !(trace && trace->sampled))
    return;
  const auto& reply = result.reply;
  request_report report;
  report.page = path_of(call);
  report.status =
      http_status_of(reply.code == errc::ok ? grpc_code::ok : error_of(reply.code, reply.body).code);
  report.who = result.request.who.name;
  report.began = began;
  report.node = result.times;
  report.ended = now();
  report.slow = is_slow;
  if (trace && trace->sampled) {
    report.trace = std::move(trace->trace);
    report.parent = std::move(trace->parent);
    report.tracestate = std::move(trace->state);
  }
  channel_.reporter().report(std::move(report));
}

}  // namespace quorate::etcd
