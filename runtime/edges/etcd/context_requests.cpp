// SPDX-License-Identifier: BSD-3-Clause
// The context's path of a request: access control, the batch for the node, and the reply.
#include "runtime/edges/etcd/context.hpp"

#include "runtime/edges/etcd/wire.hpp"
#include "runtime/machines/kv/again_query.hpp"

#include <algorithm>

namespace quorate::etcd {

namespace {

constexpr std::string_view audit_operation = "etcd";
constexpr std::chrono::seconds request_timeout_max{60};
constexpr std::size_t password_checks_max = 4'096;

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
    return guard.authenticate({.token = token});
  return guard.authenticate({.certificate = call.peer_identity()});
}

std::string_view audit_outcome_of(grpc_code code) {
  if (code == grpc_code::ok)
    return "ok";
  return code == grpc_code::permission_denied ? "forbidden" : to_string(code);
}

}  // namespace

// --- access control ------------------------------------------------------------------------------

struct context::pending_check {
  grpc_call_ptr call;
  access_check wanted;
  std::function<void(caller)> done;
  bool charged = false;
};

void context::authorize(const grpc_call_ptr& call, access_check check, std::function<void(caller)> done) {
  const auto current = check.is_current;
  run_check(std::make_shared<pending_check>(pending_check{call, std::move(check), std::move(done)}), current);
}

void context::admit(const grpc_call_ptr& call, access_check check, std::function<void(principal)> done) {
  authorize(call, std::move(check), [call, done = std::move(done)](caller result) {
    if (result.denied)
      fail(*call, *result.denied);
    else
      done(std::move(result.who));
  });
}

void context::run_check(const std::shared_ptr<pending_check>& check, bool current) {
  const auto& call = *check->call;
  const auto& wanted = check->wanted;
  if (call.ended())
    return check->done({own_error(grpc_code::cancelled, "the call has ended")});
  const auto object = std::string{path_of(call)} + (wanted.subject.empty() ? "" : " ") + wanted.subject;
  request_guard guard{*access_, {call.peer_address(), audit_operation, object}, current};
  auto passed = authenticate_call(guard, call) && guard.admit(wanted.right, wanted.audited);
  if (passed && !check->charged)
    passed = check->charged = guard.charge(wanted.bytes);
  passed = passed && (wanted.needs.empty() || guard.authorize(wanted.needs)) &&
           (!wanted.more || wanted.more(guard)) && guard.begin_audit();
  if (!passed)
    return resume_check(check, guard, current);
  if (auto begun = guard.begun()) {
    // A stream of requests may be checked any number of times before it ends.
    if (call.method() == nullptr || call.method()->on_open)
      access_->record_outcome(*begun, "ok");
    else
      audited_.emplace(&call, std::move(begun));
  }
  check->done({std::nullopt, guard.who()});
}

void context::resume_check(const std::shared_ptr<pending_check>& check, const request_guard& guard,
                           bool current) {
  if (guard.next() == request_guard::step::catch_up) {
    return submit(request_guard::catch_up_query(options_.request_timeout),
                  [this, check](const client_reply& reply) {
                    access_->catch_up_ended(reply.code, access_control::now());
                    run_check(check, true);
                  });
  }
  if (guard.next() != request_guard::step::verify_password)
    return check->done({error_of(guard.denied())});
  auto verify = [this, check = check, current, password = guard.pending_password(),
                 entry = guard.entry()]() mutable {
    auto denied = access_->identities().verify(*password, access_control::now());
    server_.post([this, check = std::move(check), current, entry, denied = std::move(denied)] {
      if (!denied)
        return run_check(check, current);
      const auto why = access_->confirm(*denied, access_control::now());
      access_->record_outcome(entry, outcome_of(why.reason));
      check->done({error_of(why)});
    });
  };
  if (!verifier_.add(std::move(verify), password_checks_max))
    check->done({errors::too_many_requests});
}

bool context::run_aside(std::function<void()> work, std::function<void()> done) {
  return worker_.add([this, work = std::move(work), done = std::move(done)]() mutable {
    work();
    server_.post(std::exchange(done, nullptr));
  });
}

void context::end_call(const grpc_call& call, grpc_code code) {
  if (call.method() != nullptr)
    traffic_.count_call(*call.method(), code, server_.now() - call.started());
  while (!audited_.empty()) {
    const auto entry = audited_.extract(&call);
    if (!entry)
      break;
    access_->record_outcome(*entry.mapped(), audit_outcome_of(code));
  }
}

void context::audit_reply(const client_reply& reply, const pending& waiter) {
  if (waiter.audited)
    return access_->record_outcome(*waiter.audited, to_string(reply.code), reply.body.view());
  if (reply.code != errc::forbidden)
    return;
  audit_entry entry{.principal = waiter.who.name, .action = std::string{audit_operation}};
  if (waiter.call) {
    entry.address = waiter.call->peer_address();
    entry.action.append(" ").append(path_of(*waiter.call));
  }
  access_->record_outcome(std::move(entry), "forbidden", reply.body.view());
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
  const auto audited = request.kind == request_kind::write ? audit_class::write : audit_class::read;
  request.timeout = timeout_of(*call);
  request_guard guard{*access_, {call->peer_address(), audit_operation, path_of(*call)}, false};
  const auto charged = authenticate_call(guard, *call) && guard.admit(required_right::data, audited) &&
                       guard.charge(request.body.size());
  if (charged && guard.authorize(request) && guard.begin_audit()) {
    request.who = guard.who();
    pending waiter{.call = call, .respond = respond, .audited = guard.begun()};
    if (!guard.enforced())
      waiter.unchecked = request.kind;
    return enqueue(std::move(request), std::move(waiter));
  }
  const auto held = std::make_shared<client_request>(std::move(request));
  access_check wanted{.audited = audited, .bytes = held->body.size(), .more = [held](request_guard& again) {
                        return again.authorize(*held);
                      }};
  auto proceed = [this, call, held, respond](caller result) {
    if (result.denied)
      return fail(*call, *result.denied);
    held->who = std::move(result.who);
    enqueue(std::move(*held), {.call = call, .respond = respond});
  };
  resume_check(
      std::make_shared<pending_check>(pending_check{call, std::move(wanted), std::move(proceed), charged}),
      guard, false);
}

void context::submit(client_request request, reply_handler done) {
  if (request.timeout == duration{})
    request.timeout = options_.request_timeout;
  enqueue(std::move(request), {.done = std::move(done)});
}

void context::catch_up(duration timeout, reply_handler done) {
  auto query = request_guard::catch_up_query(timeout);
  query.timeout = timeout;
  submit(std::move(query), std::move(done));
}

void context::enqueue(client_request request, pending waiter) {
  if (!waiter.repeats_answer) {
    waiter.body = request.body;
    waiter.who = request.who;
    waiter.handed = now();
    waiter.is_write = request.kind == request_kind::write && !request.about_users;
  }
  const auto is_write = waiter.is_write;
  // `admit` leaves its arguments alone when it refuses.
  if (admission_.admit(std::move(request), std::move(waiter)) == admission_verdict::admitted) {
    if (is_write)
      traffic_.begin_write(now());
    return;
  }
  server_.post([this, waiter = std::move(waiter)]() mutable {  // NOLINT(bugprone-use-after-move)
    client_reply refusal{token{}, errc::overloaded, payload{}};
    complete(refusal, waiter);
  });
}

void context::end_turn() {
  if (!admission_.batch_empty())
    data_.submit(admission_.take_batch());
}

void context::deliver(std::vector<client_reply> replies) {
  for (auto& reply : replies) {
    auto waiter = admission_.answered(reply.id);
    if (!waiter)
      continue;
    if (waiter->is_write)
      traffic_.end_write(reply.code, now() - waiter->handed);
    complete(reply, *waiter);
  }
  traffic_.end_turn(now());
}

// This node ignored the credentials because it had not yet heard that access control is on.
void context::execute_again(pending waiter) {
  const auto timeout = timeout_of(*waiter.call);
  catch_up(timeout, [this, waiter = std::move(waiter)](const client_reply&) {
    if (const auto rules = access_->rules(); !rules || !rules->judged())
      return fail(*waiter.call, errors::forbidden);
    client_request request;
    request.kind = waiter.unchecked.value_or(request_kind::write);
    request.body = waiter.body;
    execute(waiter.call, std::move(request), waiter.respond);
  });
}

void context::complete(client_reply& reply, pending& waiter) {
  if (!waiter.repeats_answer)
    audit_reply(reply, waiter);
  else if (reply.code != errc::ok)
    reply.code = errc::unknown_outcome;  // the command was executed, so the client must not repeat it
  if (waiter.call && waiter.call->ended())
    return;
  if (reply.code == errc::forbidden && waiter.unchecked)
    return execute_again(std::move(waiter));
  if (reply.code == errc::ok && reply.shown_before && waiter.is_write) {
    auto query =
        store_request(request_kind::read, kvs::again_query(message_in(waiter.body), reply.body.view(), true));
    query.who = waiter.who;
    query.timeout = waiter.call ? timeout_of(*waiter.call) : options_.request_timeout;
    waiter.is_write = false;
    waiter.repeats_answer = true;
    return enqueue(std::move(query), std::move(waiter));
  }
  if (reply.code == errc::ok && !reply.shown.empty())
    reply.body = std::move(reply.shown);
  if (!waiter.call)
    return waiter.done(reply);
  report_if_slow(reply, waiter);
  if (reply.code != errc::ok)
    return fail(*waiter.call, error_of(reply.code, reply.body.view()));
  // Only a read can be refused at this point.
  if (!waiter.is_write && !waiter.repeats_answer && !waiter.call->has_room(reply.body.size()))
    return fail(*waiter.call, errors::too_many_requests);
  waiter.respond(*this, waiter.call, waiter.body, waiter.who, reply.body.view());
}

void context::report_if_slow(const client_reply& reply, const pending& waiter) {
  const time_point began = waiter.call->started().time_since_epoch();
  if (now() - began < options_.slow_request)
    return;
  request_report report;
  report.page = path_of(*waiter.call);
  report.who = waiter.who.name;
  report.began = began;
  report.node = {waiter.handed, reply.routed, now(), reply.batch};
  report.ended = now();
  report.slow = true;
  monitor_.report(report);
}

}  // namespace quorate::etcd
