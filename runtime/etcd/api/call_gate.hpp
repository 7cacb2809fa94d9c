// SPDX-License-Identifier: BSD-3-Clause
// Decides from a call's header whether its body is worth reading.
#pragma once

#include "runtime/etcd/api/context.hpp"

namespace quorate::etcd {

/// Of a message in a call that needs no credentials. It holds a Watch request with the longest keys.
inline constexpr std::size_t anonymous_message_bytes_max = 16 * 1024;

/// Authenticates each call and checks its user's rate limit before the server reads the body. Services still
/// authorize, charge and audit the request itself. For the server's thread.
/// Invariant: without valid credentials, only logins, probes and Watch reach a service; see also
/// context::right_to_list.
class call_gate {
public:
  /// The context outlives the gate.
  explicit call_gate(context& node) : node_(node) {}

  /// Admits or fails the call, at once or after the node has caught up. See `grpc_hooks::on_call_begin`.
  void check(const grpc_call_ptr& call);
  /// See `grpc_hooks::user_of_connection`.
  [[nodiscard]] std::optional<std::string> user_of(const std::string& identity) const;

private:
  /// `current`: the node has caught up since the call arrived.
  void identify(const grpc_call_ptr& call, bool current);
  void admit_user(const grpc_call_ptr& call, const principal& who);
  /// Applies the usual access check, which fails the call with its error and an audit entry.
  void admit_checked(const grpc_call_ptr& call);
  /// Tries again with current rules, because another node may have just issued the credentials.
  void catch_up(const grpc_call_ptr& call);

  context& node_;
};

}  // namespace quorate::etcd
