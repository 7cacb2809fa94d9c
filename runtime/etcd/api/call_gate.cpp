// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/api/call_gate.hpp"

#include <memory>

namespace quorate::etcd {

namespace {

constexpr grpc_admission anonymous_terms{.trusted = false, .message_bytes_max = anonymous_message_bytes_max};

/// Whether the call needs no credentials, or checks them itself and has no large request.
bool is_public_call(const grpc_call& call) {
  const auto* const method = call.method();
  return method == nullptr || method->path == "/etcdserverpb.Auth/Authenticate" ||
         method->path.starts_with("/grpc.health.v1.");
}

/// Go's client logs in again only if the watcher is canceled, and gives up if the stream fails.
bool reports_denials_in_stream(const grpc_call& call) {
  return call.method()->path == "/etcdserverpb.Watch/Watch";
}

bool lists_cluster(const grpc_call& call) {
  return call.method()->path == "/etcdserverpb.Cluster/MemberList" ||
         call.method()->path == "/etcdserverpb.Maintenance/Alarm";
}

bool claims_identity(const grpc_call& call) {
  return !call.peer_identity().empty() || !call.metadata("token").empty() ||
         !call.metadata("authorization").empty();
}

}  // namespace

std::optional<std::string> call_gate::user_of(const std::string& identity) const {
  if (const auto rules = node_.access().rules(); rules && rules->judged()) {
    auto who = identity.empty() ? std::nullopt : rules->recognize(identity);
    return who ? std::optional{std::move(who->name)} : std::nullopt;
  }
  // A certificate may be required even without users.
  return node_.options().tls && identity.empty() ? std::nullopt : std::optional{std::string{}};
}

void call_gate::check(const grpc_call_ptr& call) {
  if (const auto rules = node_.access().rules(); rules && rules->judged())
    return identify(call, false);
  const auto may_lack_certificate = node_.options().tls && call->peer_identity().empty();
  if (call->method() == nullptr || (may_lack_certificate && is_public_call(*call)))
    call->admit(anonymous_terms);
  else if (may_lack_certificate)
    admit_checked(call);
  else
    call->admit({});
}

void call_gate::identify(const grpc_call_ptr& call, bool current) {
  if (!current && !claims_identity(*call) && is_public_call(*call))
    return call->admit(anonymous_terms);
  // This check needs no right, so it neither waits nor charges nor writes to the audit log.
  node_.authorize(call, {.right = required_right::none, .is_current = true},
                  [this, call, current](const caller& client) {
                    if (call->ended())
                      return;
                    if (!client.who.name.empty())
                      return admit_user(call, client.who);
                    if (is_public_call(*call))
                      return call->admit(anonymous_terms);
                    if (!current && claims_identity(*call))
                      return catch_up(call);
                    if (reports_denials_in_stream(*call) ||
                        (lists_cluster(*call) && node_.right_to_list(*call) == required_right::none))
                      call->admit(anonymous_terms);
                    else if (node_.check_available(*call))
                      admit_checked(call);
                  });
}

void call_gate::admit_user(const grpc_call_ptr& call, const principal& who) {
  if (is_public_call(*call))
    return call->admit({.user = who.name, .message_bytes_max = anonymous_message_bytes_max});
  // Streams are charged for each request.
  const auto rules = call->method()->on_open ? nullptr : node_.access().rules();
  if (rules && node_.access().check_rate(*rules, who, access_control::now()))
    return admit_checked(call);
  call->admit({.user = who.name});
}

void call_gate::admit_checked(const grpc_call_ptr& call) {
  node_.admit(call, {.right = required_right::user, .is_current = true},
              [call](const principal& who) { call->admit({.user = who.name}); });
}

void call_gate::catch_up(const grpc_call_ptr& call) {
  // The wait does not keep the call alive, so cancelled calls leave next to nothing behind.
  node_.channel().checks().catch_up([this, weak = std::weak_ptr{call}] {
    const auto waiting = weak.lock();
    if (!waiting || waiting->ended())
      return;
    if (const auto rules = node_.access().rules(); rules && rules->judged())
      identify(waiting, true);
    else
      check(waiting);
  });
}

}  // namespace quorate::etcd
