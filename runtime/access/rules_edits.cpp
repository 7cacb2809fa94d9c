// SPDX-License-Identifier: BSD-3-Clause
// Turns an edit or a partial change of one user or role into the change that sets the whole row.
#include "actors/wording.hpp"
#include "runtime/access/roles.hpp"
#include "runtime/access/rules.hpp"

#include <algorithm>

namespace quorate {

namespace {

using edit_result = std::optional<access_rules::result>;

edit_result edit_user(const access::Edit& edit, const access::User* user, access::Change::SetUser& out) {
  if (edit.kind() == access::Edit::ADD_USER && user != nullptr)
    return {{errc::precondition_failed, "The user " + quoted(edit.user()) + " already exists."}};
  if (edit.kind() != access::Edit::ADD_USER && user == nullptr)
    return {{errc::no_such_user, "There is no user " + quoted(edit.user()) + "."}};
  out.set_name(edit.user());
  if (edit.kind() == access::Edit::ADD_USER || edit.kind() == access::Edit::SET_PASSWORD) {
    out.set_password(edit.password());
    return std::nullopt;
  }
  out.set_set_roles(true);
  for (const auto& role : user->roles())
    if (role != edit.role())
      out.add_roles(role);
  if (edit.kind() == access::Edit::GRANT_ROLE)
    out.add_roles(edit.role());
  else if (out.roles_size() == user->roles_size())
    return {{errc::precondition_failed,
             "The user " + quoted(edit.user()) + " does not have the role " + quoted(edit.role()) + "."}};
  return std::nullopt;
}

bool has_same_keys(const access::Grant& a, const access::Grant& b) {
  return a.service() == b.service() && a.from() == b.from() && a.to() == b.to() &&
         a.keyspace() == b.keyspace();
}

edit_result edit_role(const access::Edit& edit, const access::Role* role, access::Change::SetRole& out) {
  out.set_name(edit.role());
  if (edit.kind() == access::Edit::ADD_ROLE) {
    if (role != nullptr)
      return {{errc::precondition_failed, "The role " + quoted(edit.role()) + " already exists."}};
    return std::nullopt;
  }
  if (role == nullptr)
    return {{errc::no_such_role, "There is no role " + quoted(edit.role()) + "."}};
  for (const auto& grant : role->grants())
    if (!has_same_keys(grant, edit.grant()))
      *out.mutable_role()->add_grants() = grant;
  if (edit.kind() == access::Edit::SET_GRANT)
    *out.mutable_role()->add_grants() = edit.grant();
  else if (out.role().grants_size() == role->grants_size())
    return {{errc::precondition_failed, "The role " + quoted(edit.role()) + " has no grant for these keys."}};
  return std::nullopt;
}

/// `kind` is "user" or "role".
edit_result check_condition(access::Change::Condition condition, const std::string& kind,
                            const std::string& name, bool exists, errc missing) {
  if (condition == access::Change::ABSENT && exists)
    return {{errc::precondition_failed, "The " + kind + " " + quoted(name) + " already exists."}};
  if (condition == access::Change::EXISTS && !exists)
    return {{missing, "There is no " + kind + " " + quoted(name) + "."}};
  return std::nullopt;
}

edit_result expand_user(access::Change::SetUser& change, const access::User* user) {
  if (change.given_roles().empty() && change.taken_roles().empty())
    return std::nullopt;
  auto& roles = *change.mutable_roles();
  if (!change.set_roles() && user != nullptr)
    roles = user->roles();
  change.set_set_roles(true);
  for (const auto& role : change.taken_roles()) {
    const auto kept = std::remove(roles.begin(), roles.end(), role);
    if (kept == roles.end())
      return {{errc::no_such_role,
               "The user " + quoted(change.name()) + " does not have the role " + quoted(role) + "."}};
    roles.erase(kept, roles.end());
  }
  for (const auto& role : change.given_roles())
    if (!std::ranges::contains(roles, role))
      *roles.Add() = role;
  change.clear_given_roles();
  change.clear_taken_roles();
  return std::nullopt;
}

edit_result expand_role(access::Change::SetRole& change, const access::Role* role) {
  if (change.given_grants().empty() && change.taken_grants().empty())
    return std::nullopt;
  *change.mutable_role() = role != nullptr ? *role : access::Role{};
  auto& grants = *change.mutable_role()->mutable_grants();
  const auto equals = [](const access::Grant& wanted) {
    return [bytes = wanted.SerializeAsString()](const access::Grant& one) {
      return one.SerializeAsString() == bytes;
    };
  };
  for (const auto& grant : change.taken_grants()) {
    const auto kept = std::remove_if(grants.begin(), grants.end(), equals(grant));
    if (kept == grants.end())
      return {
          {errc::precondition_failed, "The role " + quoted(change.name()) + " does not have this grant."}};
    grants.erase(kept, grants.end());
  }
  for (const auto& grant : change.given_grants())
    if (std::ranges::none_of(grants, equals(grant)))
      *grants.Add() = grant;
  change.clear_given_grants();
  change.clear_taken_grants();
  return std::nullopt;
}

}  // namespace

std::optional<access_rules::result> access_rules::expand_partial(access::Change& change) const {
  const auto condition = change.condition();
  change.clear_condition();
  if (change.has_set_user()) {
    const auto& name = change.set_user().name();
    const auto* user = find_user(name);
    const auto failed = check_condition(condition, "user", name, user != nullptr, errc::no_such_user);
    return failed ? failed : expand_user(*change.mutable_set_user(), user);
  }
  if (!change.has_set_role())
    return std::nullopt;
  const auto& name = change.set_role().name();
  const auto* role = find_role(name);
  const auto exists = role != nullptr || find_built_in(name) != nullptr;
  const auto failed = check_condition(condition, "role", name, exists, errc::no_such_role);
  return failed ? failed : expand_role(*change.mutable_set_role(), role);
}

// These texts are stored with the command's result, so changing one needs a new feature level.
std::optional<access_rules::result> access_rules::expand_edit(const access::Edit& edit,
                                                              access::Change& out) const {
  switch (edit.kind()) {
  case access::Edit::ADD_USER:
  case access::Edit::SET_PASSWORD:
  case access::Edit::GRANT_ROLE:
  case access::Edit::REVOKE_ROLE:
    return edit_user(edit, find_user(edit.user()), *out.mutable_set_user());
  case access::Edit::ADD_ROLE:
  case access::Edit::SET_GRANT:
  case access::Edit::REMOVE_GRANT:
    if (find_built_in(edit.role()) != nullptr && (edit.role() != first_admin || !has_etcd_users_))
      return {
          {errc::invalid_command, "The role " + quoted(edit.role()) + " is built in; choose another name."}};
    return edit_role(edit, roles_.find(edit.role()), *out.mutable_set_role());
  default:
    return result{errc::invalid_command, "Unknown kind of edit of a user or role."};
  }
}

}  // namespace quorate
