// SPDX-License-Identifier: BSD-3-Clause
// Connects a node's access control to its rules, its state machine and its audit log.
#pragma once

#include "actors/state_machine.hpp"
#include "runtime/base/tls/tls_context.hpp"
#include "runtime/observe/audit_log.hpp"
#include "runtime/observe/console_board.hpp"
#include "runtime/observe/rules_board.hpp"
#include "runtime/ports/auth/access_control.hpp"
#include "runtime/recovery/node_storage.hpp"
#include "runtime/shards/shard_view.hpp"

namespace quorate {

/// Returns the rules in the stored state. Rules that cannot be read admit nobody but the built-in administrator.
[[nodiscard]] access_rules stored_rules(const node_storage& storage, bool founded_with_users);

/// Owns the access control and the audit log of all ports of a node. Thread-safe, except for `set_rules`.
class node_access {
public:
  /// Starts with the rules in the stored state, since clients may connect before the replica has published any.
  /// `level` returns the cluster's feature level, or 0 while it is unknown. `shards` returns the node's view of the
  /// keyspaces, or null. With `requires_users`, the ports enforce the rules even if the cluster is open. The references must outlive the object.
  node_access(const cluster_spec& spec, const node_storage& storage,
              const std::shared_ptr<const state_machine>& machine, std::function<std::uint32_t()> level,
              console_board& console, node_logger& log, std::function<shared_view()> shards = {},
              bool handshake_needs_certificate = false, token_clock clock = {}, bool requires_users = false);

  [[nodiscard]] const std::shared_ptr<access_control>& control() const { return control_; }
  [[nodiscard]] audit_log& audit() { return audit_; }

  /// Keeps `tls` informed of whether clients need a certificate. Call it before the ports open.
  void guard_connections(std::shared_ptr<tls_context> tls, std::shared_ptr<tls_context> client_tls);
  /// Extends the login tokens in use from now on, in the name of `node`. Call `stop_renewing` before `submit` ends.
  void renew_tokens(const std::string& node, std::function<void(std::vector<client_request>)> submit);
  void stop_renewing() { control_->renewer().stop(); }
  /// Publishes the replica's new rules, and logs new warnings about them.
  void set_rules(shared_rules rules);
  /// Whether the config file asks for access control, and the cluster has turned it off or never had it.
  [[nodiscard]] bool is_open_against_config() const { return is_open_against_config_; }
  [[nodiscard]] std::chrono::steady_clock::time_point rules_changed_at() const { return changed_at_; }
  /// Returns the user, `token_number_mark` and the number of a valid token on the peer port, or an empty string.
  [[nodiscard]] std::string identity_of_token(std::string_view text) const;
  /// Returns a function that logs and audits refused connections. `port` is a literal that names the port.
  [[nodiscard]] std::function<void(const std::string& address, const std::string& why)>
  refusal_recorder(std::string_view port);

private:
  node_logger& log_;
  rules_board rules_;
  audit_log audit_;
  std::shared_ptr<access_control> control_;
  std::vector<std::string> logged_warnings_;
  std::shared_ptr<tls_context> tls_;
  std::shared_ptr<tls_context> client_tls_;
  const bool requires_users_;
  std::atomic<bool> is_open_against_config_ = false;
  std::atomic<std::chrono::steady_clock::time_point> changed_at_{};
};

}  // namespace quorate
