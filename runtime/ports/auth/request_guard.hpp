// SPDX-License-Identifier: BSD-3-Clause
// Takes a client's request through authentication, authorization, rate limits and audit.
#pragma once

#include "runtime/ports/auth/access_control.hpp"

namespace quorate {

struct cluster_wish;

/// Who may use an operation.
enum class required_right : std::uint8_t {
  none,  ///< anybody, even without credentials
  user,  ///< any authenticated client
  data,  ///< a client with permission for the keys of the request
  observe,
  admin,
  admin_or_node,  ///< an administrator, or a node that adds itself
  backup,
};

/// When an operation that is not rejected appears in the audit log.
enum class audit_class : std::uint8_t { never, read, write, always };

/// A port calls `authenticate`, and then for each request `admit`, `charge`, `authorize` and `begin_audit`.
/// When one of them returns false, `next` says what to do. A denial is already in the audit log by then. The
/// guard lives on the stack of one handler.
///
/// This is the first of two checks. Replicas authorize each command again at its position in the log, and
/// each query against the state that it reads. A port may therefore omit `authorize`, and report such a
/// rejection with access_control::record_outcome. For a keyspace, the node's router makes the second check.
class request_guard {
public:
  enum class step : std::uint8_t {
    proceed,
    reject,           ///< respond with `denied`
    catch_up,         ///< run `catch_up_query`, then start again with `current` set
    verify_password,  ///< run authenticator::verify on another thread, then start again
  };

  /// Describes a request for the audit log. The texts outlive the guard.
  struct source {
    std::string_view address;
    std::string_view operation;    ///< "PUT", "command"
    std::string_view object = {};  ///< "/kv/a"
  };

  /// `current`: the node has caught up since the request arrived, or the port does not wait for that.
  request_guard(access_control& control, source from, bool current);

  /// Whether access control is on. If not, `authenticate` takes only the connection's identity.
  [[nodiscard]] bool enforced() const { return enforced_; }

  /// Invalid credentials do not fail here but in `admit`, because some operations need none.
  [[nodiscard]] bool authenticate(const client_credentials& given);
  /// Checks a password that is part of the request, as in a login, and continues as that user. Works in open
  /// mode too.
  [[nodiscard]] bool authenticate_as(std::string_view user, const secret_text& password);
  /// For operations that compare a password themselves: see authenticator::begin_attempt.
  [[nodiscard]] bool count_attempt(std::string_view user);

  /// Begins a request, and checks what does not depend on its content.
  [[nodiscard]] bool admit(required_right right, audit_class audited = audit_class::never);
  /// Counts a request of this size against the user's rate limits.
  [[nodiscard]] bool charge(std::size_t bytes);
  /// Checks a command, a query, or a change of users.
  [[nodiscard]] bool authorize(const client_request& request);
  /// Checks a reconfiguration.
  [[nodiscard]] bool authorize_reconfiguration(const cluster_wish& change);
  /// Checks an event stream.
  [[nodiscard]] bool authorize(std::vector<access_need> needs);
  /// Checks only what the replicas do not check at the cluster's feature level. `authorize` includes it.
  [[nodiscard]] bool authorize_in_state(std::string_view key, std::string_view body);
  /// Rejects the request for a reason of the port's own. Returns false.
  bool forbid(std::string_view message);

  /// The keys that a raw event stream of this service may show: all of them, unless the user may read only
  /// some and the service's rows can be redacted. Pass them to `authorize`.
  [[nodiscard]] std::vector<access_need> stream_ranges(service_id service) const;
  [[nodiscard]] bool may_read_all(service_id service) const;

  /// Whether the request that was admitted last appears in the audit log.
  [[nodiscard]] bool is_audited() const { return audited_; }
  /// Names the keys of `request` in the audit log, for a port that does not call `authorize`.
  void name_keys(const client_request& request);
  /// The same for keys that the request affects without needing permission for them, such as those of a grant.
  void name_keys(std::vector<access_need> keys) { needs_ = std::move(keys); }
  /// Records that an audited request begins; if that fails, it must not be executed. A second call does
  /// nothing.
  [[nodiscard]] bool begin_audit();
  /// What `begin_audit` wrote, for access_control::record_outcome. Null if the request is not audited.
  [[nodiscard]] std::shared_ptr<audit_entry> begun() const { return begun_; }
  /// An entry for this request, without an outcome.
  [[nodiscard]] audit_entry entry() const;

  [[nodiscard]] step next() const { return next_; }
  /// Empty unless the client is authenticated.
  [[nodiscard]] const principal& who() const { return identity_.who; }
  /// \pre next() is `reject`
  [[nodiscard]] const denial& denied() const { return denied_; }
  /// \pre next() is `verify_password`
  [[nodiscard]] std::shared_ptr<password_check> pending_password() const { return identity_.check; }

  /// A linearizable query without content. Once it is answered, the node knows every earlier change of users
  /// and roles.
  [[nodiscard]] static client_request catch_up_query(duration timeout);

private:
  [[nodiscard]] bool identify(const client_credentials& given);
  [[nodiscard]] bool authorize_change(const client_request& request);
  [[nodiscard]] bool check_certificate();
  bool stop(step next);
  bool reject(denial why);
  /// Like `reject`, but catches up first: another node may have just granted the permission.
  bool reject_if_current(denial_reason reason, std::string_view message);

  access_control& control_;
  source from_;
  bool current_;
  shared_rules rules_;
  bool enforced_;
  authentication identity_;
  bool has_certificate_ = false;
  bool is_unnamed_ = false;  ///< the certificate names no user

  // Of the request that was admitted last.
  required_right right_ = required_right::none;
  bool audited_ = false;
  std::vector<access_need> needs_;
  audit_subject subject_;
  std::shared_ptr<audit_entry> begun_;
  step next_ = step::proceed;
  denial denied_;
};

}  // namespace quorate
