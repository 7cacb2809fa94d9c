// SPDX-License-Identifier: BSD-3-Clause
// Who may do what in a cluster: users, roles and tokens, as they stand in the replicated state.
#pragma once

#include "actors/access.hpp"
#include "actors/errors.hpp"
#include "actors/ids.hpp"
#include "actors/store.hpp"
#include "actors/user_name.hpp"
#include "runtime/access/access.pb.h"
#include "runtime/access/token_table.hpp"

#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace quorate {

namespace limits {

inline constexpr std::size_t access_name_bytes_max = 32;
inline constexpr std::size_t users_max = 10'000;
inline constexpr std::size_t removed_names_max = 10'000;  ///< older removals then count for every new name
inline constexpr std::size_t roles_max = 1'000;
inline constexpr int grants_max = 256;        ///< of one role
inline constexpr int roles_of_user_max = 64;  ///< of one user
inline constexpr std::size_t tokens_max = 20'000;
inline constexpr std::size_t tokens_of_user_max = 256;  ///< beside those of his logins
inline constexpr std::size_t logins_max = 4'096;  ///< tokens of one user's logins; the oldest goes first
inline constexpr std::size_t logins_max_below_level_5 = 64;
inline constexpr std::uint64_t access_past_kept = 10'000;  ///< changes that can be read back
inline constexpr std::size_t access_text_bytes_max = 256;  ///< a password's hash, a token's label

}  // namespace limits

/// The feature level from which replicas enforce the rules of access_rules::refuse_escalation,
/// state-dependent permissions and the idempotency keys of access changes.
inline constexpr std::uint32_t strict_access_level = 4;
/// The feature level from which a grant may name a keyspace.
inline constexpr std::uint32_t keyspace_grants_level = 5;
/// The feature level from which access::Edit is executed and a user has `limits::logins_max` logins.
inline constexpr std::uint32_t access_edits_level = 5;
/// The feature level from which users and roles may have any name that `is_user_name` accepts.
inline constexpr std::uint32_t free_names_level = 6;
/// The feature level from which use extends a login token.
inline constexpr std::uint32_t token_renewal_level = 6;
/// The feature level from which the verb and the built-in role `backup` can be given.
inline constexpr std::uint32_t backup_right_level = 6;
/// The feature level from which a new cluster in etcd mode has no built-in user.
inline constexpr std::uint32_t etcd_users_level = 7;
/// The feature level from which tokens have an origin, removed users leave a trace, and a change can be partial or conditional.
inline constexpr std::uint32_t lasting_revocation_level = 10;

/// A cluster's users, roles and tokens. They change by the log alone, so they are the same on every replica wherever the log is the
/// same; each change also stands in the store, in rows behind store_keys::access.
///
/// A command carries the user's generation as it was when he was recognized. Whatever makes earlier proofs void (another password,
/// disabling, deleting) gives him another one, so that nothing which is ordered behind an acknowledged revocation is executed, also
/// where it was on its way then.
/// Invariants: there is always a user who is not disabled and has the role admin; the user admin is always there. He is who holds
/// the certificate user/admin: there is no moment at which nobody is admin, or anybody. `adopt_etcd_users` relaxes both.
/// Copying the rules takes constant time, and a change of the copy leaves the original as it is.
class access_rules {
public:
  /// Where nothing was said yet. `judged`: users need to be allowed what they do.
  explicit access_rules(bool judged = false);

  /// Reads what the store holds; as `otherwise` where it holds nothing.
  [[nodiscard]] static std::variant<access_rules, failure> load(const store_view& view, bool otherwise);

  [[nodiscard]] bool judged() const { return judged_; }
  [[nodiscard]] bool has_etcd_users() const { return has_etcd_users_; }
  [[nodiscard]] bool has_admin() const;
  /// Returns these rules with access control on, for the ports of a node whose config file asks for that.
  [[nodiscard]] access_rules enforced() const;
  /// Returns an administrator who is not disabled, the built-in one if possible.
  [[nodiscard]] std::optional<principal> some_admin() const;
  /// Grows with every change.
  [[nodiscard]] std::uint64_t version() const { return version_; }
  [[nodiscard]] const access::User* find_user(std::string_view name) const;
  /// Returns null for a built-in role too.
  [[nodiscard]] const access::Role* find_role(std::string_view name) const { return roles_.find(name); }
  [[nodiscard]] const access::Token* find_token(std::uint64_t number) const;

  /// Who "user/alice" or "node/n1" is now, by a certificate, a password or the token of this number; nothing where there is no such
  /// user, or he is disabled.
  [[nodiscard]] std::optional<principal> recognize(std::string_view name, std::uint64_t token = 0) const;
  /// Who a token speaks for; nothing where it is unknown, has expired or is a disabled user's. `hash`: its SHA-256.
  [[nodiscard]] std::optional<principal> owner_of(std::uint64_t number, std::string_view hash,
                                                  std::uint64_t now_ms) const;
  /// Whether what he has shown was a token, and its time is over.
  [[nodiscard]] bool is_over(const principal& who, std::uint64_t now_ms) const;
  /// Whether this login token is among those that the next logins would displace.
  [[nodiscard]] bool is_crowded_out_soon(std::uint64_t number) const;
  /// Whether he still is who he was recognized as.
  [[nodiscard]] bool still(const principal_view& who) const;
  /// Whether a certificate of this identity that was issued at this time counts. It does not if an earlier user had the name then, or
  /// if the user's credentials have been revoked since.
  [[nodiscard]] bool accepts_certificate(std::string_view identity, std::uint64_t issued_ms) const;
  /// Whether he may do everything: then nobody needs to find out what it is.
  [[nodiscard]] bool is_admin(const principal_view& who) const;
  /// Why he may not do all of this, in one sentence; nothing: he may, or nobody is judged.
  [[nodiscard]] std::optional<std::string>
  refuse(const principal_view& who, std::span<const access_need> needs, sent_messages messages = {}) const;
  [[nodiscard]] std::optional<std::string>
  refuse(const principal_view& who, std::span<const access_need> needs, std::string_view message) const {
    return refuse(who, needs, sent_messages{message});
  }
  /// Like `refuse`, for the result of state_machine::needs_in_state. The sentence does not reveal the keys.
  [[nodiscard]] std::optional<std::string> refuse_in_state(const principal_view& who,
                                                           std::span<const access_need> needs) const;
  /// The key ranges of a service that `who` may read, sorted and free of overlaps. In a keyspace, `service` is the
  /// result of `granted_service`.
  [[nodiscard]] std::vector<access_need> readable_ranges(const principal_view& who, service_id service,
                                                         std::string_view keyspace = {}) const {
    return granted_ranges(who, access_verb::read, service, keyspace);
  }
  /// The same for any verb.
  [[nodiscard]] std::vector<access_need> granted_ranges(const principal_view& who, access_verb verb,
                                                        service_id service, std::string_view keyspace) const;
  /// The latest expiry time, in milliseconds since 1970, of a token that `who` may create. There is a limit
  /// only if `who` authenticated with a token and is not an administrator.
  [[nodiscard]] std::optional<std::uint64_t> token_expiry_limit(const principal_view& who) const;
  /// The results of `warning_about` for all roles.
  [[nodiscard]] std::vector<std::string> warnings() const;

  struct result {
    errc code = errc::ok;
    std::string body = {};  ///< one sentence, where it failed; a serialized access::Page to a query
  };
  /// Why he may not change this; nothing: he may.
  [[nodiscard]] std::optional<result> refuse_change(const principal_view& by, std::string_view change,
                                                    std::uint32_t level = keyspace_grants_level) const;
  /// Executes a serialized access::Change. `place` is the command's in the log, which no other one has.
  [[nodiscard]] result change(const principal_view& by, std::string_view change, log_index index,
                              std::uint64_t place, store_batch& writes,
                              std::uint32_t level = keyspace_grants_level);
  /// Turns a partial or conditional change into one that sets the whole row. Fails if its condition does not hold.
  [[nodiscard]] std::optional<result> expand_partial(access::Change& change) const;
  /// Turns judging on or off where a cluster begins, and writes it down.
  void begin(store_batch& writes) const;
  /// Removes the built-in user, unless the rules have ever been changed. As in etcd, an administrator is then needed only
  /// while access control is on, and an access::Edit can give the role admin a row, which does not affect its rights.
  void adopt_etcd_users(store_batch& writes);

  /// The answer to a serialized access::Query. \pre `view` is where these rules are from
  [[nodiscard]] result answer(const principal_view& who, std::string_view query,
                              const store_view& view) const;

private:
  struct editor;

  [[nodiscard]] bool covers(const access::User& user, const access_need& need,
                            std::string_view message) const;
  [[nodiscard]] bool has_admin_without_certificate() const;
  /// Null if no user has had the name. The row with the empty name stands for all removals beyond `limits::removed_names_max`.
  [[nodiscard]] const access::Removal* last_removal_of(std::string_view name) const;
  [[nodiscard]] bool holds_message_grant(const access::User& user) const;
  [[nodiscard]] bool needs_admin() const { return judged_ || !has_etcd_users_; }
  /// Rejects a change that would give more than it states, or more than the sender's token has.
  [[nodiscard]] std::optional<result> refuse_escalation(const principal_view& by,
                                                        const access::Change& change) const;
  /// Sets `out` to the change that has the effect of `edit` on the present rules, or returns why it fails.
  [[nodiscard]] std::optional<result> expand_edit(const access::Edit& edit, access::Change& out) const;

  bool judged_ = false;
  bool has_etcd_users_ = false;
  std::uint64_t version_ = 0;
  std::uint64_t next_past_ = 0;
  persistent_map<std::string, access::User> users_;
  persistent_map<std::string, access::Role> roles_;
  persistent_map<std::string, access::Removal> removals_;
  token_table tokens_;
};

/// Returns a warning if the role grants `admin` for a key range or a service. Such a grant applies to the
/// whole cluster, and only older versions accepted it.
[[nodiscard]] std::optional<std::string> warning_about(std::string_view name, const access::Role& role);

/// Whether one of the role's grants names a keyspace.
[[nodiscard]] bool has_keyspace_grant(const access::Role& role);

/// The end of all keys that begin so; empty where that is the end of all.
[[nodiscard]] std::string end_of_prefix(std::string prefix);

/// Whether the change can take a right from somebody.
[[nodiscard]] bool may_restrict(const access::Change& change, const access_rules& rules);

/// Whether the change creates a user or role whose name needs `free_names_level`.
[[nodiscard]] bool needs_free_names(const access::Change& change);

/// Whether a keyspace, or below `free_names_level` a user or role, can be called so: 1 to 32 of a-z, 0-9, - and _.
[[nodiscard]] bool is_access_name(std::string_view name);

/// Rules that several threads look at while a replica changes them.
using shared_rules = std::shared_ptr<const access_rules>;

/// Reads the rules of frozen views, once per change. A `view_with_rules` needs no reading.
class rules_of_views {
public:
  /// `otherwise`: as `access_rules::load` takes it.
  explicit rules_of_views(bool otherwise) : otherwise_(otherwise) {}
  /// Null where they cannot be read.
  [[nodiscard]] shared_rules of(const store_view& view);

private:
  bool otherwise_;
  std::optional<std::string> version_;
  shared_rules last_;
};

}  // namespace quorate
