// SPDX-License-Identifier: BSD-3-Clause
// What changes users, roles and tokens.
#include "actors/bytes.hpp"
#include "actors/wording.hpp"
#include "runtime/access/message_grants.hpp"
#include "runtime/access/roles.hpp"
#include "runtime/access/rows.hpp"
#include "runtime/access/rules.hpp"
#include "runtime/access/token_origin.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace quorate {

namespace {

access_rules::result wrong(std::string why) {
  return {errc::invalid_command, std::move(why)};
}

/// \returns what is wrong with a role, as a sentence
std::string fault_of(const access::Role& role, std::uint32_t level) {
  const auto last_verb =
      static_cast<std::uint32_t>(level >= backup_right_level ? access_verb::backup : access_verb::admin);
  if (role.grants_size() > limits::grants_max)
    return "A role has at most " + std::to_string(limits::grants_max) + " grants.";
  for (const auto& g : role.grants()) {
    if (level >= message_grants_level && (!g.messages().empty() || !g.message_verbs().empty())) {
      if (auto fault = message_grant_fault(g); !fault.empty())
        return fault;
    } else if (g.verbs().empty() || std::ranges::any_of(g.verbs(), [&](auto v) { return v > last_verb; })) {
      return "A grant has verbs: read, write, observe or admin.";
    }
    if (g.service() > 256 || (!g.to().empty() && g.to() <= g.from()))
      return "A grant is for the keys from one to a later one.";
    if (has_verb(g, access_verb::backup) &&
        (g.service() != 0 || !g.from().empty() || !g.to().empty() || !g.keyspace().empty()))
      return "The verb backup applies to all data, so its grant cannot have a keyspace, service, key, prefix "
             "or "
             "range.";
  }
  return {};
}

/// Returns the end of a right's description: its messages, or else its service.
std::string restriction_of(const access::Grant& grant) {
  if (!is_message_grant(grant))
    return grant.service() == 0 ? "" : " of service " + std::to_string(grant.service() - 1);
  std::string names;
  for (const auto& name : grant.messages())
    names.append(names.empty() ? "" : " or ").append(quoted(name));
  return " only with the message " + names;
}

/// ", which may read the key \"a\", …": a role with very many rights is not written out.
std::string rights_of(const access::Role& role) {
  constexpr std::size_t written_out = 8;
  std::vector<std::string> rights;
  for (const auto& g : role.grants())
    for (const auto verb : stated_verbs(g))
      rights.push_back(described({static_cast<access_verb>(verb), 0, g.from(), g.to(), g.keyspace()}) +
                       restriction_of(g));
  if (rights.empty())
    return ", which may do nothing";
  const auto more = rights.size() - std::min(rights.size(), written_out);
  rights.resize(rights.size() - more);
  return ", which may " + listed(rights) + (more == 0 ? "" : " and " + std::to_string(more) + " more");
}

bool has_backup_role(const access::User& user) {
  return std::ranges::find(user.roles(), backup_role) != user.roles().end();
}

}  // namespace

/// Of one command: what it makes of the rules, and of the store.
struct access_rules::editor {
  access_rules& rules;
  const principal_view& by;
  std::uint64_t place;
  store_batch& writes;
  std::uint32_t level;
  bool is_from_etcd;      ///< the change was an access::Edit
  std::string told = {};  ///< what has happened, in the past tense, for whoever reads it back
  access::Revoked revoked = {};

  [[nodiscard]] bool keeps_origins() const { return level >= lasting_revocation_level; }

  void save_user(const std::string& name, access::User user) const {
    writes.put(access_rows::named(access_rows::user, name), user.SerializeAsString());
    rules.users_.set(name, std::move(user));
  }

  void save_token(std::uint64_t number, access::Token token) const {
    writes.put(access_rows::numbered(access_rows::token, number), token.SerializeAsString());
    rules.tokens_.set(number, std::move(token));
  }

  void drop_token(std::uint64_t number) const {
    writes.erase(access_rows::numbered(access_rows::token, number));
    rules.tokens_.erase(number);
  }

  /// In the order of their numbers, because the order of the writes is part of the state's hash.
  void drop_tokens(token_table::numbers gone) const {
    std::ranges::sort(gone);
    for (const auto number : gone)
      drop_token(number);
  }

  /// Drops the tokens, and lists those beside `named` and logins in the result.
  void revoke_tokens(const token_table::numbers& gone, std::uint64_t named = 0) {
    constexpr int listed_max = 100;
    for (const auto number : gone) {
      const auto& token = *rules.tokens_.find(number);
      if (number == named || token.login())
        continue;
      revoked.set_count(revoked.count() + 1);
      if (revoked.tokens_size() == listed_max)
        continue;
      auto& listed = *revoked.add_tokens();
      listed.set_number(number);
      listed.set_user(token.user());
      listed.set_label(token.label());
    }
    drop_tokens(gone);
  }

  void save_removal(const std::string& name, const access::Removal& removal) const {
    writes.put(access_rows::named(access_rows::removal, name), removal.SerializeAsString());
    rules.removals_.set(name, removal);
  }

  void note_removal(const std::string& name, std::uint64_t made_ms) const {
    std::pair<std::string, access::Removal> oldest;
    access::Removal removal;
    removal.set_number(1);
    removal.set_made_ms(made_ms);
    rules.removals_.for_each([&](const std::string& other, const access::Removal& earlier) {
      removal.set_number(std::max(removal.number(), earlier.number() + 1));
      if (!other.empty() && (oldest.first.empty() || earlier.number() < oldest.second.number()))
        oldest = {other, earlier};
    });
    if (rules.removals_.size() > limits::removed_names_max) {
      rules.removals_.erase(oldest.first);
      writes.erase(access_rows::named(access_rows::removal, oldest.first));
      save_removal({}, oldest.second);
    }
    save_removal(name, removal);
  }

  /// A new user of a name that was used before is not its earlier user.
  [[nodiscard]] access::User new_user(const std::string& name) const {
    access::User user;
    if (const auto* removal = rules.last_removal_of(name)) {
      user.set_generation(reused_name_bit | removal->number() << generation_counter_bits);
      user.set_certificates_from_ms(removal->made_ms());
    }
    return user;
  }

  [[nodiscard]] std::uint64_t generation_after(std::uint64_t before) const {
    constexpr std::uint64_t counter = (std::uint64_t{1} << generation_counter_bits) - 1;
    return before < reused_name_bit ? place : (before & ~counter) | ((before + 1) & counter);
  }

  /// The user's tokens of this kind that expire at `latest_ms` or before.
  [[nodiscard]] token_table::numbers tokens_of(std::string_view user, token_kind kind,
                                               std::uint64_t latest_ms = UINT64_MAX) const {
    return rules.tokens_.first_to_expire(user, kind, SIZE_MAX, latest_ms);
  }

  /// The same for both kinds.
  [[nodiscard]] token_table::numbers all_tokens_of(std::string_view user,
                                                   std::uint64_t latest_ms = UINT64_MAX) const {
    auto all = tokens_of(user, token_kind::api, latest_ms);
    const auto logins = tokens_of(user, token_kind::login, latest_ms);
    all.insert(all.end(), logins.begin(), logins.end());
    return all;
  }

  void drop_old_tokens(std::uint64_t now_ms) const {
    constexpr std::uint64_t day_ms = 24 * 3'600 * 1'000;
    if (now_ms >= day_ms)
      drop_tokens(rules.tokens_.expired_at(now_ms - day_ms));
  }

  /// Ends the logins of `user` that expire first, so that at most `keep` remain.
  void keep_logins(std::string_view user, std::size_t keep) const {
    const auto logins = rules.tokens_.count(user, token_kind::login);
    for (const auto number :
         rules.tokens_.first_to_expire(user, token_kind::login, logins - std::min(logins, keep)))
      drop_token(number);
  }

  void make_room_for_login(std::string_view user, std::uint64_t now_ms) const {
    if (level < access_edits_level)
      return keep_logins(user, limits::logins_max_below_level_5 - 1);
    drop_tokens(tokens_of(user, token_kind::login, now_ms));
    keep_logins(user, limits::logins_max - 1);
  }

  /// The logins of a few users could otherwise fill the table of tokens for everybody.
  void drop_login_of_busiest_user() const {
    const auto busiest = rules.tokens_.busiest_user();
    if (const auto logins = rules.tokens_.count(busiest, token_kind::login);
        logins > limits::logins_max_below_level_5)
      keep_logins(busiest, logins - 1);
  }

  /// `owner` is "user" or "role".
  [[nodiscard]] std::optional<result> refuse_name(const std::string& owner, std::string_view name) const {
    if (level < free_names_level && !is_access_name(name))
      return wrong("A " + owner + "'s name has 1 to 32 of a-z, 0-9, - and _.");
    if (!is_user_name(name))
      return wrong("A " + owner + "'s name must be 1 to 255 bytes of UTF-8 without control characters.");
    return std::nullopt;
  }

  /// The change would leave nobody who could undo it.
  [[nodiscard]] static result last_admin() {
    return {errc::last_admin, "The last user with role admin stays."};
  }

  /// `user` is null for a new one.
  [[nodiscard]] bool can_assign(std::string_view role, const access::User* user) const {
    if (find_built_in(role) != nullptr || rules.roles_.find(role) != nullptr)
      return true;
    // A script for etcd means a role of its own by this name.
    return role == backup_role && level >= backup_right_level &&
           (!is_from_etcd || (user != nullptr && has_backup_role(*user)));
  }

  /// The users of the built-in role would get the grants of a new custom one, and their backups would fail.
  [[nodiscard]] std::optional<result> refuse_hiding_backup_role(std::string_view name) const {
    std::optional<result> refusal;
    if (name == backup_role && level >= backup_right_level && rules.roles_.find(name) == nullptr)
      rules.users_.for_each([&](const std::string& holder, const access::User& user) {
        if (!refusal && has_backup_role(user))
          refusal = wrong("The user " + quoted(holder) +
                          " has the built-in role backup. Choose another name, or take that role from its "
                          "users first.");
      });
    return refusal;
  }

  result set_user(const access::Change::SetUser& asked, std::uint64_t made_ms) {
    const auto* known = rules.users_.find(asked.name());
    const auto is_new = known == nullptr;
    if (auto refusal = refuse_name("user", asked.name()))
      return std::move(*refusal);
    if (is_new && rules.users_.size() >= limits::users_max)
      return {errc::too_large,
              "There are as many users as there may be (" + std::to_string(limits::users_max) + ")."};
    if (asked.roles_size() > limits::roles_of_user_max ||
        asked.password().size() > limits::access_text_bytes_max)
      return wrong("A user has at most " + std::to_string(limits::roles_of_user_max) + " roles.");
    for (const auto& role : asked.roles())
      if (!can_assign(role, known))
        return {errc::no_such_role, "There is no role " + quoted(role) + "."};
    const auto before = is_new ? new_user(asked.name()) : *known;
    auto next = before;
    const auto revokes = keeps_origins() && asked.revoke_credentials();
    if (revokes) {
      next.clear_password();
      next.set_certificates_from_ms(std::max(before.certificates_from_ms(), made_ms));
    }
    if (asked.has_password())
      next.set_password(asked.password());
    if (asked.set_roles())
      *next.mutable_roles() = asked.roles();
    if (asked.has_disabled())
      next.set_disabled(asked.disabled());
    if (asked.has_requests_per_second())
      next.set_requests_per_second(asked.requests_per_second());
    if (asked.has_bytes_per_second())
      next.set_bytes_per_second(asked.bytes_per_second());
    if (is_new || revokes || asked.has_password() || (next.disabled() && !before.disabled()))
      next.set_generation(generation_after(before.generation()));
    rules.users_.set(asked.name(), next);
    if (rules.needs_admin() && !rules.has_admin()) {
      rules.users_.set(asked.name(), before);
      return last_admin();
    }
    // Who has logged in with the old password has to do so again. What was made for programs stays.
    if (asked.has_password() || next.disabled())
      drop_tokens(tokens_of(asked.name(), token_kind::login));
    if (revokes)
      revoke_tokens(tokens_from(rules.tokens_, asked.name()));
    save_user(asked.name(), next);
    told = (is_new    ? "created the user "
            : revokes ? "revoked the credentials of the user "
                      : "changed the user ") +
           asked.name();
    told +=
        asked.has_password() ? asked.password().empty() ? ", without password" : ", with a new password" : "";
    if (asked.set_roles()) {
      const std::vector<std::string> roles(asked.roles().begin(), asked.roles().end());
      told += roles.empty() ? ", without roles" : ", with the roles " + listed(roles);
    }
    if (next.disabled() != before.disabled())
      told += next.disabled() ? ", disabled" : ", enabled";
    return {};
  }

  result delete_user(const std::string& name, std::uint64_t made_ms) {
    const auto* known = rules.users_.find(name);
    if (known == nullptr)
      return {errc::no_such_user, "There is no user " + quoted(name) + "."};
    if (name == first_admin && !rules.has_etcd_users_)
      return wrong("The user admin stays: he is who holds the certificate. He can be disabled.");
    const auto before = *known;
    rules.users_.erase(name);
    if (rules.needs_admin() && !rules.has_admin()) {
      rules.users_.set(name, before);
      return last_admin();
    }
    if (keeps_origins())
      revoke_tokens(tokens_from(rules.tokens_, name));
    else
      drop_tokens(all_tokens_of(name));
    // Etcd mode gives no time, because there a name that is used again is the same user.
    if (keeps_origins() && made_ms != 0)
      note_removal(name, made_ms);
    writes.erase(access_rows::named(access_rows::user, name));
    told = "deleted the user " + name;
    return {};
  }

  result set_role(const access::Change::SetRole& asked) {
    if (auto refusal = refuse_name("role", asked.name()))
      return std::move(*refusal);
    if (find_built_in(asked.name()) != nullptr && !is_from_etcd)
      return wrong("The role " + asked.name() + " is always the same.");
    if (auto refusal = refuse_hiding_backup_role(asked.name()))
      return std::move(*refusal);
    if (auto fault = fault_of(asked.role(), level); !fault.empty())
      return wrong(std::move(fault));
    if (rules.roles_.find(asked.name()) == nullptr && rules.roles_.size() >= limits::roles_max)
      return {errc::too_large,
              "There are as many roles as there may be (" + std::to_string(limits::roles_max) + ")."};
    rules.roles_.set(asked.name(), asked.role());
    writes.put(access_rows::named(access_rows::role, asked.name()), asked.role().SerializeAsString());
    told = "set the role " + asked.name() + rights_of(asked.role());
    return {};
  }

  result delete_role(const std::string& name) {
    if (find_built_in(name) != nullptr && (name != first_admin || rules.needs_admin()))
      return wrong("The role " + name + " is always there.");
    if (rules.roles_.find(name) == nullptr)
      return {errc::no_such_role, "There is no role " + quoted(name) + "."};
    rules.roles_.erase(name);
    writes.erase(access_rows::named(access_rows::role, name));
    // A role of that name that is made later is another one.
    rules.users_.for_each([&](const std::string& user, const access::User& before) {
      if (std::ranges::find(before.roles(), name) == before.roles().end())
        return;
      auto next = before;
      auto* roles = next.mutable_roles();
      roles->erase(std::remove(roles->begin(), roles->end(), name), roles->end());
      save_user(user, std::move(next));
    });
    told = "deleted the role " + name;
    return {};
  }

  result add_token(const access::Token& asked, std::uint64_t now_ms) {
    if (rules.users_.find(asked.user()) == nullptr)
      return {errc::no_such_user, "There is no user " + quoted(asked.user()) + "."};
    if (asked.number() == 0 || rules.tokens_.find(asked.number()) != nullptr)
      return wrong("A token needs a number of its own.");
    if (asked.hash().size() != 32 || asked.label().size() > limits::access_text_bytes_max)
      return wrong("A token has a hash of 32 bytes, and a label of at most " +
                   std::to_string(limits::access_text_bytes_max) + " bytes.");
    if (asked.login()) {
      make_room_for_login(asked.user(), now_ms);
    } else {
      const auto is_full = [&] {
        return rules.tokens_.count(asked.user(), token_kind::api) >= limits::tokens_of_user_max;
      };
      if (is_full())
        drop_tokens(all_tokens_of(asked.user(), now_ms));
      if (is_full())
        return {errc::too_large, "A user has at most " + std::to_string(limits::tokens_of_user_max) +
                                     " tokens: take one back first."};
    }
    // Of others' only what is long over: the clock of the node that took this may be wrong.
    if (rules.tokens_.size() >= limits::tokens_max)
      drop_old_tokens(now_ms);
    if (rules.tokens_.size() >= limits::tokens_max && level >= access_edits_level)
      drop_login_of_busiest_user();
    if (rules.tokens_.size() >= limits::tokens_max)
      return {errc::too_large,
              "There are as many tokens as there may be (" + std::to_string(limits::tokens_max) + ")."};
    save_token(asked.number(), asked);
    if (!asked.login())
      told = "made the token " + std::to_string(asked.number()) + " of " + asked.user();
    return {};
  }

  /// The same with an origin. Revokes the token `replaced`, unless that is 0, but not what it has created.
  result add_traced_token(access::Token made, std::uint64_t replaced, std::uint64_t now_ms) {
    if (made.login())
      return add_token(made, now_ms);
    const auto* parent = rules.tokens_.find(by.token);
    set_origin(made, by.name.starts_with(user_prefix) ? by.name.substr(user_prefix.size()) : "", parent);
    if (replaced != 0) {
      const auto* old = rules.tokens_.find(replaced);
      if (old == nullptr || old->login() || old->user() != made.user())
        return {errc::no_such_token, "There is no API token " + std::to_string(replaced) + "."};
      made.set_first_number(first_number_of(*old));
      if (old == parent)
        *made.mutable_ancestors() = old->ancestors();
      drop_token(replaced);
    }
    if (made.ancestors_size() > limits::token_ancestors_max)
      return {errc::too_large, "A chain of tokens that create tokens may have " +
                                   std::to_string(limits::token_ancestors_max) +
                                   " links; rotate a token instead."};
    auto added = add_token(made, now_ms);
    if (replaced != 0)
      told += ", in place of " + std::to_string(replaced);
    return added;
  }

  void renew_tokens(const access::Change::Renewal& asked) const {
    for (const auto number : asked.tokens()) {
      const auto* known = rules.tokens_.find(number);
      if (known == nullptr || !known->login() || known->expires_ms() >= asked.expires_ms())
        continue;
      auto next = *known;
      next.set_expires_ms(asked.expires_ms());
      save_token(number, std::move(next));
    }
  }

  result delete_token(std::uint64_t number) {
    const auto* known = rules.tokens_.find(number);
    const auto is_logout = known != nullptr && known->login() && by.token == number;
    const auto gone = keeps_origins() && !is_logout ? family_of(rules.tokens_, number)
                      : known != nullptr            ? token_table::numbers{number}
                                                    : token_table::numbers{};
    if (gone.empty())
      return {errc::no_such_token, "There is no token " + std::to_string(number) + "."};
    told = "revoked the token " + std::to_string(number) + (known != nullptr ? " of " + known->user() : "");
    revoke_tokens(gone, number);
    return {};
  }

  result run(const access::Change& asked) {
    switch (asked.what_case()) {
    case access::Change::kJudged:
      if (asked.judged() && rules.has_etcd_users_ && !rules.has_admin())
        return {errc::last_admin, "Access control needs a user with the role admin; create one first."};
      rules.judged_ = asked.judged();
      rules.begin(writes);
      told = asked.judged() ? "turned access control on" : "turned access control off";
      return {};
    case access::Change::kSetUser:
      return set_user(asked.set_user(), asked.made_ms());
    case access::Change::kDeleteUser:
      return delete_user(asked.delete_user(), asked.made_ms());
    case access::Change::kSetRole:
      return set_role(asked.set_role());
    case access::Change::kDeleteRole:
      return delete_role(asked.delete_role());
    case access::Change::kAddToken:
      return keeps_origins() ? add_traced_token(asked.add_token(), asked.replaces(), asked.made_ms())
                             : add_token(asked.add_token(), asked.made_ms());
    case access::Change::kDeleteToken:
      return delete_token(asked.delete_token());
    case access::Change::kRenewTokens:
      if (level < token_renewal_level)
        break;
      renew_tokens(asked.renew_tokens());
      return {};
    case access::Change::kEdit:  // only below its feature level, where it is not expanded
    case access::Change::WHAT_NOT_SET:
      break;
    }
    return wrong("This version does not know such a change of users.");
  }
};

namespace {

/// Everybody may make tokens for himself, take his own back, and choose his password.
bool is_own(const access::Change& asked, const access_rules& rules, std::string_view user) {
  if (asked.has_add_token())
    return asked.add_token().user() == user;
  if (asked.has_delete_token()) {
    const auto* token = rules.find_token(asked.delete_token());
    return token != nullptr && token->user() == user;
  }
  if (!asked.has_set_user())
    return false;
  const auto& one = asked.set_user();
  return one.name() == user && one.has_password() && !one.set_roles() && !one.has_disabled() &&
         !one.has_requests_per_second() && !one.has_bytes_per_second() && one.given_roles().empty() &&
         one.taken_roles().empty() && !one.revoke_credentials();
}

}  // namespace

std::optional<access_rules::result>
access_rules::refuse_change(const principal_view& by, std::string_view change, std::uint32_t level) const {
  access::Change asked;
  if (!asked.ParseFromArray(change.data(), static_cast<int>(change.size())))
    return wrong("This change of users cannot be read.");
  if (asked.has_renew_tokens() && level >= token_renewal_level) {
    if (by.name.starts_with(node_prefix))
      return std::nullopt;
    return result{errc::forbidden, "Only a node renews tokens."};
  }
  const std::array needs{access_need{access_verb::admin}};
  const auto own = by.name.starts_with(user_prefix) && still(by) &&
                   is_own(asked, *this, by.name.substr(user_prefix.size()));
  if (!own)
    if (auto why = refuse(by, needs))
      return result{errc::forbidden, std::move(*why)};
  if (level < keyspace_grants_level && has_keyspace_grant(asked.set_role().role()))
    return result{errc::not_spoken, "A grant for a keyspace needs feature level 5."};
  return level >= strict_access_level ? refuse_escalation(by, asked) : std::nullopt;
}

access_rules::result access_rules::change(const principal_view& by, std::string_view change, log_index index,
                                          std::uint64_t place, store_batch& writes, std::uint32_t level) {
  if (auto wrong = refuse_change(by, change, level))
    return std::move(*wrong);
  access::Change asked;
  asked.ParseFromArray(change.data(), static_cast<int>(change.size()));
  const auto is_edit = asked.has_edit();
  // A leaked token must be revocable even if it is an administrator's last.
  const auto guards_login = level >= lasting_revocation_level && asked.needs_password() &&
                            !asked.has_delete_token() && (!judged_ || has_admin_without_certificate());
  if (is_edit && level >= access_edits_level) {
    access::Change whole;
    if (auto failed = expand_edit(asked.edit(), whole))
      return std::move(*failed);
    if (auto failed = refuse_escalation(by, whole))
      return std::move(*failed);
    asked = std::move(whole);
  } else if (level >= lasting_revocation_level) {
    if (auto failed = expand_partial(asked).or_else([&] { return refuse_escalation(by, asked); }))
      return std::move(*failed);
  }
  const auto before = *this;
  editor edits{*this, by, place, writes, level, is_edit};
  auto out = edits.run(asked);
  if (out.code == errc::ok && guards_login && judged_ && !has_admin_without_certificate())
    out = {errc::last_admin,
           "No administrator could log in any more, because this node takes no client certificates. "
           "First give a user the role admin and a password."};
  if (out.code != errc::ok) {
    *this = before;
    return out;
  }
  if (const auto count = edits.revoked.count(); count > 0) {
    out.body = edits.revoked.SerializeAsString();
    edits.told += "; that revoked " + std::to_string(count) + (count == 1 ? " API token" : " API tokens");
  }
  version_ = place;
  std::string now;
  put_little(now, version_);
  writes.put(std::string{access_rows::version}, std::move(now));
  if (edits.told.empty())
    return out;
  access::Past past;
  past.set_index(index.value);
  past.set_by(std::string{by.name});
  past.set_what(edits.told);
  if (next_past_ >= limits::access_past_kept)
    writes.erase(access_rows::past_key(next_past_ - limits::access_past_kept));
  writes.put(access_rows::past_key(next_past_++), past.SerializeAsString());
  return out;
}

}  // namespace quorate
