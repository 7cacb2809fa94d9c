// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/files/auth_records.hpp"

#include "runtime/access/etcd_roles.hpp"
#include "runtime/access/rows.hpp"
#include "runtime/access/rules.hpp"
#include "runtime/base/files/sha256.hpp"
#include "runtime/base/secrets/bcrypt.hpp"
#include "runtime/etcd/files/permissions.hpp"
#include "runtime/etcd/files/schema.hpp"

#include <set>

namespace quorate::etcd_files {

namespace {

/// Precedes a built-in role in etcd, which may have another role of that name.
constexpr std::string_view built_in_prefix = "quorate:";

access::Role stored_role_of(const records::Role& role, service_id store) {
  access::Role out;
  for (const auto& permission : role.permissions()) {
    auto grant = grant_from_etcd(store, permission.key(), permission.range_end());
    if (permission.permtype() == records::Permission::READ ||
        permission.permtype() == records::Permission::READWRITE)
      grant.add_verbs(static_cast<std::uint32_t>(access_verb::read));
    if (permission.permtype() == records::Permission::WRITE ||
        permission.permtype() == records::Permission::READWRITE)
      grant.add_verbs(static_cast<std::uint32_t>(access_verb::write));
    // Older releases of etcd have stored empty ranges, which allow nothing.
    if (!grant.verbs().empty() && (grant.to().empty() || grant.from() < grant.to()))
      *out.add_grants() = std::move(grant);
  }
  return out;
}

/// A role that another port has created may have a name that etcd would take for a different role.
std::string exported_name_of(const std::string& role) {
  const auto shown = role_for_etcd(role);
  return role_from_etcd(shown) == role ? std::string{shown} : std::string{built_in_prefix} + role;
}

/// Adds the user's built-in roles to `roles`.
records::User etcd_user_of(const access::User& user, std::map<std::string, records::Role>& roles) {
  records::User out;
  if (is_bcrypt_hash(user.password()))
    out.set_password(user.password());
  out.mutable_options()->set_no_password(user.password().empty());
  std::set<std::string> names;
  for (const auto& role : user.roles()) {
    // etcd has no equivalent of the built-in role, and may get another role of this name.
    if (role == backup_role && !roles.contains(role))
      continue;
    const auto& name = *names.insert(exported_name_of(role)).first;
    if (const auto* built_in = find_built_in(role); built_in != nullptr && !roles.contains(name))
      append_permission(*roles[name].mutable_permissions(),
                        built_in->verbs[static_cast<std::size_t>(access_verb::read)],
                        built_in->verbs[static_cast<std::size_t>(access_verb::write)], {});
  }
  out.mutable_roles()->Assign(names.begin(), names.end());
  return out;
}

}  // namespace

records::Auth read_auth(const bolt_reader& database) {
  records::Auth auth;
  auth.set_enabled(database.get(buckets::auth, auth_enabled_key) == "\1");
  const auto check_count = [](int count, std::size_t count_max, const std::string& what) {
    if (static_cast<std::size_t>(count) > count_max)
      throw bad_file{"it has more than " + std::to_string(count_max) + " " + what};
  };
  database.scan(buckets::users, [&](std::string_view, std::string_view value) {
    *auth.add_users() = parse_record<records::User>(buckets::users, value);
    check_count(auth.users_size(), limits::users_max, "users");
  });
  database.scan(buckets::roles, [&](std::string_view, std::string_view value) {
    *auth.add_roles() = parse_record<records::Role>(buckets::roles, value);
    // The built-in roles come on top.
    check_count(auth.roles_size(), limits::roles_max + 4, "roles");
  });
  return auth;
}

void write_auth(const records::Auth& auth, bolt_writer& out) {
  out.add(auth_enabled_key, std::string(1, auth.enabled() ? '\1' : '\0'));
  out.add("authRevision", ordered_key(1));
  out.end_bucket(buckets::auth);
  for (const auto& user : auth.users())
    out.add(user.name(), user.SerializeAsString());
  out.end_bucket(buckets::users);
  for (const auto& role : auth.roles())
    out.add(role.name(), role.SerializeAsString());
  out.end_bucket(buckets::roles);
}

std::string digest_of(const records::Auth& auth) {
  return sha256{}.add(auth.SerializeAsString()).finish();
}

store_batch rows_of(const records::Auth& auth, service_id store, bool has_etcd_users) {
  access_rules rules;
  store_batch rows;
  // Without users or roles the first epoch decides, so that the rows suit founders of any feature level.
  if (has_etcd_users && auth.users_size() + auth.roles_size() > 0)
    rules.adopt_etcd_users(rows);
  std::uint64_t place = 0;
  const auto execute = [&](const access::Change& change, const std::string& subject) {
    if (const auto result =
            rules.change({}, change.SerializeAsString(), log_index{0}, ++place, rows, free_names_level);
        result.code != errc::ok)
      throw bad_file{subject + " cannot be imported; change it in etcd first. " + result.body};
  };
  for (const auto& role : auth.roles()) {
    access::Change change;
    change.mutable_set_role()->set_name(role_from_etcd(role.name()));
    *change.mutable_set_role()->mutable_role() = stored_role_of(role, store);
    if (role.name() != etcd_root)
      execute(change, "the role " + quorate::quoted(role.name()));
    else if (has_etcd_users)
      rows.put(access_rows::named(access_rows::role, first_admin),
               change.set_role().role().SerializeAsString());
  }
  // A user of etcd takes the place of the built-in administrator last, when another one exists.
  for (const auto is_built_in : {false, true})
    for (const auto& user : auth.users()) {
      if ((user.name() == first_admin) != is_built_in)
        continue;
      access::Change change;
      auto& wanted = *change.mutable_set_user();
      wanted.set_name(user.name());
      wanted.set_password(is_bcrypt_hash(user.password()) && !user.options().no_password() ? user.password()
                                                                                           : "");
      wanted.set_set_roles(true);
      for (const auto& role : user.roles())
        if (role == etcd_root || rules.find_role(role_from_etcd(role)) != nullptr)
          wanted.add_roles(role_from_etcd(role));
      execute(change, "the user " + quorate::quoted(user.name()));
    }
  access::Change enabling;
  enabling.set_judged(true);
  if (auth.enabled())
    execute(enabling, "authentication");
  return rows;
}

records::Auth auth_in(const store_view& state, service_id store) {
  records::Auth auth;
  auth.set_enabled(state.get(access_rows::judged) == "1");
  std::map<std::string, records::Role> roles;
  state.scan(access_rows::role, store_keys::end_of(access_rows::role),
             [&](std::string_view key, std::string_view row) {
               auto& role = roles[exported_name_of(std::string{key.substr(access_rows::role.size())})];
               role.Clear();
               list_permissions(*role.mutable_permissions(), parse_record<access::Role>(buckets::roles, row),
                                store);
               return true;
             });
  state.scan(access_rows::user, store_keys::end_of(access_rows::user),
             [&](std::string_view key, std::string_view row) {
               if (const auto user = parse_record<access::User>(buckets::users, row); !user.disabled())
                 (*auth.add_users() = etcd_user_of(user, roles))
                     .set_name(std::string{key.substr(access_rows::user.size())});
               return true;
             });
  if (state.get(access_rows::etcd_users) && !state.get(access_rows::named(access_rows::role, first_admin)))
    roles.erase(std::string{etcd_root});
  for (auto& [name, role] : roles)
    (*auth.add_roles() = std::move(role)).set_name(name);
  return auth;
}

}  // namespace quorate::etcd_files
