// SPDX-License-Identifier: BSD-3-Clause
// A node's authentication, authorization, rate limits and audit, shared by all its client ports.
#pragma once

#include "actors/admission_hooks.hpp"
#include "actors/partial_access.hpp"
#include "actors/traffic.hpp"
#include "runtime/messages/audit_entry.hpp"
#include "runtime/ports/auth/authenticator.hpp"
#include "runtime/ports/auth/token_renewer.hpp"

#include <atomic>
#include <functional>

namespace quorate {

/// When a client without a certificate is refused, whatever other credentials it has.
enum class certificate_policy : std::uint8_t { optional, required_while_open, required };

/// What access control needs from its node. Every function is optional, thread-safe and quick.
struct access_control_setup {
  /// The node's newest rules. Without them everything is allowed.
  std::function<shared_rules()> rules = {};
  /// See state_machine::needs and needs_to_ask. For a request in a keyspace they name the keyspace, and are empty
  /// if the node does not know the keyspace or its machine.
  std::function<std::vector<access_need>(const client_request&)> needs = {};
  /// Writes a line of the audit log, and returns false if that failed.
  std::function<bool(const audit_entry&)> audit = {};
  bool audit_writes = false;
  bool audit_reads = false;
  /// The part of state_machine::needs_in_state that replicas do not enforce at the cluster's feature level.
  std::function<std::vector<access_need>(const command_view&)> needs_in_state = {};
  /// See partial_access. An empty list leaves the decision to the replica that runs the query.
  std::function<std::optional<std::vector<access_need>>(const client_request&, const principal&)>
      alternative_needs = {};
  std::function<partial_access::event_redactor(service_id)> redactor = {};
  /// Whether the node is known to be cut off from a majority.
  std::function<bool()> is_cut_off = {};
  certificate_policy certificates = certificate_policy::optional;
  /// The cluster's feature level, or 0 while it is unknown.
  std::function<std::uint32_t()> level = {};
  /// What a command affects beyond its needs, for the audit log.
  std::function<audit_subject(const client_request&)> subject = {};
  bool handshake_needs_certificate =
      false;  ///< in etcd mode, where the HTTP port's TLS enforces that by itself
  token_clock clock = {};
  /// Whether the revocation list has the certificate with this certificate_facts::id.
  std::function<bool(std::string_view id)> is_revoked = {};
  bool takes_certificates = true;  ///< on the ports where administrators work
  bool requires_users = false;     ///< the node's config file asks for access control
};

/// The state that a node's client ports share, so that a limit holds across ports. A port passes each request
/// through a `request_guard`. It knows no wire protocol. Thread-safe.
class access_control {
public:
  explicit access_control(access_control_setup setup = {})
      : setup_(std::move(setup)), identities_(setup_.clock) {}

  [[nodiscard]] const access_control_setup& setup() const { return setup_; }
  /// Null before there is a cluster.
  [[nodiscard]] shared_rules rules() const { return setup_.rules ? setup_.rules() : nullptr; }
  [[nodiscard]] authenticator& identities() { return identities_; }
  [[nodiscard]] token_renewer& renewer() { return renewer_; }
  [[nodiscard]] new_token issue_login(const std::string& user) const {
    return renewer_.issue_login(user, setup_.clock);
  }

  /// Declares that client certificates were issued for etcd. Call it before the first request.
  void use_etcd_certificates() { has_etcd_certificates_ = true; }
  [[nodiscard]] bool has_etcd_certificates() const { return has_etcd_certificates_; }

  /// Whether clients need a certificate while access control is, or is not, `enforced`.
  [[nodiscard]] bool requires_certificate(bool enforced) const {
    return setup_.certificates == certificate_policy::required ||
           (setup_.certificates == certificate_policy::required_while_open && !enforced);
  }

  /// Counts a request against the rate limits of `who`, which `rules` define. Takes no lock for a user
  /// without limits.
  [[nodiscard]] std::optional<denial> charge(const access_rules& rules, const principal& who,
                                             std::size_t bytes, time_point now);
  /// The same for a login. Logins have their own allowance, so that one does not block the request that follows it.
  [[nodiscard]] std::optional<denial> charge_login(const access_rules& rules, const principal& who) {
    return apply_rates(login_rates_, rules, who, 0, now());
  }
  /// The denial that `charge` would give now. Counts nothing.
  [[nodiscard]] std::optional<denial> check_rate(const access_rules& rules, const principal& who,
                                                 time_point now);
  /// Returns why the cluster's feature level does not allow this change of users yet.
  [[nodiscard]] std::optional<denial> check_level(const access::Change& change) const;
  /// Adds what only the receiving node knows to a change, or returns why it fails. Below `lasting_revocation_level`, it decides what the
  /// replicas cannot by this node's rules, and leaves a change that they know.
  [[nodiscard]] std::optional<access_rules::result> complete(access::Change& change,
                                                             const principal& by) const;
  /// Whether a revoked certificate has created the token, or one of its ancestors.
  [[nodiscard]] bool has_revoked_origin(const access_rules& rules, std::uint64_t token) const;
  /// Whether the token with which a long-lived request was authenticated has expired or is revoked, or has
  /// lost its meaning because only certificates count. Asking counts as a use, which extends a login token.
  [[nodiscard]] bool has_expired(const principal& who) const;

  /// A port reports the result of each `request_guard::catch_up_query`.
  void catch_up_ended(errc result, time_point now);
  /// Returns `why`, unless it rests on rules that this node has just failed to bring up to date although the
  /// cluster may serve. The client must then try another node, instead of giving up its credentials.
  [[nodiscard]] denial confirm(denial why, time_point now) const;

  /// Writes an entry to the audit log and counts it for the metrics. Returns false if it could not be
  /// written.
  bool record(const audit_entry& entry);
  /// Records `entry` with this outcome: "ok" or an error code. `message` is kept only for "forbidden", since
  /// other messages may contain values.
  void record_outcome(audit_entry entry, std::string_view outcome, std::string_view message = {});

  /// For a failure in a handshake, which the transport records in the audit log itself.
  void count_authentication_failure() { ++authentication_failures_; }
  [[nodiscard]] std::uint64_t authentication_failures() const { return authentication_failures_; }
  [[nodiscard]] std::uint64_t permission_denials() const { return permission_denials_; }

  /// The monotonic clock of throttles and rate limits.
  [[nodiscard]] static time_point now() { return std::chrono::steady_clock::now().time_since_epoch(); }

private:
  /// `charge`, or `check_rate` without `bytes`.
  [[nodiscard]] std::optional<denial> apply_rates(user_rates& rates, const access_rules& rules,
                                                  const principal& who, std::optional<std::size_t> bytes,
                                                  time_point now);

  const access_control_setup setup_;
  authenticator identities_;
  std::mutex rates_mutex_;
  user_rates rates_;
  user_rates login_rates_;
  std::atomic<time_point> outdated_until_{time_point::min()};
  std::atomic<std::uint64_t> authentication_failures_{0};
  std::atomic<std::uint64_t> permission_denials_{0};
  mutable token_renewer renewer_;
  bool has_etcd_certificates_ = false;
};

}  // namespace quorate
