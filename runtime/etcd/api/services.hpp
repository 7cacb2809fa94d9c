// SPDX-License-Identifier: BSD-3-Clause
// The handlers of etcd's methods, except Watch. methods.cpp maps paths to them.
#pragma once

#include "runtime/etcd/api/context.hpp"

#include <google/protobuf/message_lite.h>

namespace quorate::etcd {

class watch_service;

/// A call with one request message. It is valid until the handler returns.
struct rpc {
  context& node;
  watch_service& watches;
  const grpc_call_ptr& call;
  std::string_view request;

  /// Fails the call and returns false if the request cannot be parsed.
  [[nodiscard]] bool parse(google::protobuf::MessageLite& out) const {
    const auto parsed = out.ParseFromArray(request.data(), static_cast<int>(request.size()));
    if (!parsed)
      fail(*call, errors::malformed);
    return parsed;
  }
};

/// Fails the call and returns false unless the reply is a success.
[[nodiscard]] inline bool succeeded(grpc_call& call, const client_reply& reply) {
  if (reply.code != errc::ok)
    fail(call, error_of(reply.code, reply.body));
  return reply.code == errc::ok;
}

/// The same, and parses the store's answer.
[[nodiscard]] inline bool read_answer(grpc_call& call, const client_reply& reply,
                                      google::protobuf::MessageLite& answer) {
  if (!succeeded(call, reply))
    return false;
  const auto parsed = answer.ParseFromArray(reply.body.view().data(), static_cast<int>(reply.body.size()));
  if (!parsed)
    fail(call, errors::unreadable_answer);
  return parsed;
}

/// Adds all methods to the server. The references must outlive its thread.
void add_methods(context& node, watch_service& watches);
/// Adds /version, /health, /livez, /readyz and /metrics.
void add_endpoints(context& node);
/// For a node that is starting. Liveness probes pass, because a restart would only begin the start again.
void add_starting_probes(grpc_server& server);

// kv_service.cpp
void serve_range(const rpc& in);
void serve_put(const rpc& in);
void serve_delete_range(const rpc& in);
void serve_txn(const rpc& in);
void serve_compact(const rpc& in);
/// The responder for a command whose response is only a header.
void respond_with_header(context& node, const grpc_call_ptr& call, const payload& request,
                         const principal& who, std::string_view answer);

// lease_service.cpp
void serve_lease_grant(const rpc& in);
void serve_lease_revoke(const rpc& in);
void serve_lease_time_to_live(const rpc& in);
void serve_lease_leases(const rpc& in);
void open_lease_keep_alive(context& node, const grpc_call_ptr& call);
/// Returns a random positive lease ID.
[[nodiscard]] std::int64_t draw_lease_id();

// cluster_service.cpp
void serve_member_list(const rpc& in);
void serve_member_remove(const rpc& in);
void serve_member_add(const rpc& in);
void serve_member_update(const rpc& in);
void serve_member_promote(const rpc& in);
/// Refuses those three, outside etcd mode.
void serve_member_change(const rpc& in);
void serve_move_leader(const rpc& in);

// maintenance_service.cpp
void serve_status(const rpc& in);
void serve_alarm(const rpc& in);
void serve_hash(const rpc& in);
void serve_hash_kv(const rpc& in);
/// Defragment, and disarming an alarm.
void serve_without_effect(const rpc& in);
void serve_downgrade(const rpc& in);

// snapshot_service.cpp
void serve_snapshot(const rpc& in);

// auth_service.cpp
void serve_auth_enable(const rpc& in);
void serve_auth_disable(const rpc& in);
void serve_auth_status(const rpc& in);
void serve_authenticate(const rpc& in);
void serve_user_add(const rpc& in);
void serve_user_get(const rpc& in);
void serve_user_list(const rpc& in);
void serve_user_delete(const rpc& in);
void serve_user_change_password(const rpc& in);
void serve_user_grant_role(const rpc& in);
void serve_user_revoke_role(const rpc& in);
void serve_role_add(const rpc& in);
void serve_role_get(const rpc& in);
void serve_role_list(const rpc& in);
void serve_role_delete(const rpc& in);
void serve_role_grant_permission(const rpc& in);
void serve_role_revoke_permission(const rpc& in);

// election_service.cpp
void serve_lock(const rpc& in);
void serve_unlock(const rpc& in);
void serve_campaign(const rpc& in);
void serve_proclaim(const rpc& in);
void serve_resign(const rpc& in);
void serve_leader(const rpc& in);
void serve_observe(const rpc& in);

// health_service.cpp
void serve_health_check(const rpc& in);
void serve_health_watch(const rpc& in);

}  // namespace quorate::etcd
