// SPDX-License-Identifier: BSD-3-Clause
// The rules that keep a grant or a token from giving more than it states.
#include "actors/wording.hpp"
#include "runtime/access/keyspace_needs.hpp"
#include "runtime/access/roles.hpp"
#include "runtime/access/rules.hpp"

#include <algorithm>
#include <array>

namespace quorate {

namespace {

bool has_scoped_admin_grant(const access::Role& role) {
  return std::ranges::any_of(role.grants(), [](const access::Grant& grant) {
    return has_verb(grant, access_verb::admin) &&
           (grant.service() != 0 || !grant.from().empty() || !grant.to().empty());
  });
}

/// Returns what is wrong with the keyspace of a grant, or an empty string.
std::string keyspace_fault_of(const access::Grant& grant) {
  const auto& name = grant.keyspace();
  if (name.empty())
    return {};
  if (name != any_keyspace && !is_access_name(name))
    return "The keyspace of a grant must be \"*\" or a name of 1 to 32 characters from a-z, 0-9, - and _.";
  if (has_verb(grant, access_verb::admin) || has_verb(grant, access_verb::observe))
    return "The verbs admin and observe apply to the whole cluster, so their grant cannot have a keyspace. "
           "Use "
           "read and write for the keyspace.";
  return {};
}

}  // namespace

bool has_keyspace_grant(const access::Role& role) {
  return std::ranges::any_of(role.grants(),
                             [](const access::Grant& grant) { return !grant.keyspace().empty(); });
}

std::optional<std::string> warning_about(std::string_view name, const access::Role& role) {
  if (!has_scoped_admin_grant(role))
    return std::nullopt;
  return "The role " + quoted(name) +
         " grants admin for a prefix, key range or service, but its users administer the whole cluster and "
         "can "
         "read all data. Replace the role: drop the verb admin, or grant it without a restriction.";
}

std::vector<std::string> access_rules::warnings() const {
  std::vector<std::string> all;
  roles_.for_each([&](const std::string& name, const access::Role& role) {
    if (auto warning = warning_about(name, role))
      all.push_back(std::move(*warning));
  });
  return all;
}

std::optional<std::uint64_t> access_rules::token_expiry_limit(const principal_view& who) const {
  const std::array administer{access_need{access_verb::admin}};
  if (who.token == 0 || !refuse(who, administer))
    return std::nullopt;
  const auto* token = find_token(who.token);
  return token == nullptr ? 0 : token->expires_ms();
}

// These texts are stored with the command's result, so changing one needs a new feature level.
std::optional<access_rules::result> access_rules::refuse_escalation(const principal_view& by,
                                                                    const access::Change& change) const {
  if (has_scoped_admin_grant(change.set_role().role()))
    return result{
        errc::invalid_command,
        "The verb admin applies to the whole cluster, so its grant cannot have a service, key, prefix or "
        "range. Use read and write for those keys."};
  for (const auto& grant : change.set_role().role().grants())
    if (auto fault = keyspace_fault_of(grant); !fault.empty())
      return result{errc::invalid_command, std::move(fault)};
  const auto* user = find_user(change.set_user().name());
  for (const auto& name : change.set_user().roles()) {
    const auto* role = roles_.find(name);
    const auto held = user != nullptr && std::ranges::find(user->roles(), name) != user->roles().end();
    if (role != nullptr && !held && has_scoped_admin_grant(*role))
      return result{
          errc::invalid_command,
          "The role " + quoted(name) +
              " grants admin for a prefix, key range or service, so it cannot be assigned. Correct the "
              "role first."};
  }
  const auto limit = token_expiry_limit(by);
  if (limit && change.has_add_token() && change.add_token().expires_ms() > *limit)
    return result{errc::forbidden,
                  "A token cannot create a token that expires later than itself. Lower or omit "
                  "expires_in_s, or authenticate with a password or certificate."};
  if (limit && change.set_user().has_password())
    return result{errc::forbidden,
                  "A token alone cannot change a password. Add old_password, or authenticate with "
                  "the password or a certificate."};
  return std::nullopt;
}

}  // namespace quorate
