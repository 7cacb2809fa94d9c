// SPDX-License-Identifier: BSD-3-Clause
// etcd's Auth service, on the users and roles that all ports share. etcd's role "root" is the role "admin".
#include "runtime/access/etcd_roles.hpp"
#include "runtime/access/roles.hpp"
#include "runtime/base/secrets/passwords.hpp"
#include "runtime/etcd/api/auth_change.hpp"
#include "runtime/etcd/api/auth_grants.hpp"
#include "runtime/etcd/api/etcd.pb.h"
#include "runtime/etcd/api/services.hpp"
#include "runtime/etcd/api/wire.hpp"
#include "runtime/ports/auth/access_requests.hpp"

#include <google/protobuf/unknown_field_set.h>

#include <algorithm>

namespace quorate::etcd {

namespace {

std::string stored_role(const context& node, const std::string& name) {
  return node.options().is_etcd_mode || name == etcd_root ? role_from_etcd(name) : name;
}

std::string_view shown_role(const context& node, std::string_view stored) {
  return node.options().is_etcd_mode || stored == first_admin ? role_for_etcd(stored) : stored;
}

bool has_role(const access::User& user, std::string_view role) {
  return std::ranges::find(user.roles(), role) != user.roles().end();
}

/// Parses a request whose field 2 is a password. etcd takes any bytes there, and Protobuf's parser only UTF-8.
bool parse_with_password(const rpc& in, google::protobuf::MessageLite& request, secret_text& password) {
  using google::protobuf::UnknownField;
  constexpr int password_field = 2;
  // The set needs some memory for each field, however small.
  constexpr std::size_t request_bytes_max = 16 * 1024;
  if (in.request.size() > request_bytes_max) {
    fail(*in.call, own_error(grpc_code::invalid_argument,
                             "A name has at most " + std::to_string(user_name_bytes_max) +
                                 " bytes, and a password " + std::to_string(password_bytes_max) + "."));
    return false;
  }
  google::protobuf::UnknownFieldSet fields;
  auto parsed = fields.ParseFromArray(in.request.data(), static_cast<int>(in.request.size()));
  for (int i = 0; parsed && i < fields.field_count(); ++i)
    if (const auto& field = fields.field(i); field.number() == password_field) {
      parsed = field.type() == UnknownField::TYPE_LENGTH_DELIMITED;
      if (parsed)
        password = secret_text{std::string{field.length_delimited()}};
    }
  fields.DeleteByNumber(password_field);
  std::string rest;
  parsed = parsed && fields.SerializeToString(&rest) && request.ParseFromString(rest);
  if (!parsed)
    fail(*in.call, errors::malformed);
  return parsed;
}

// --- changes -------------------------------------------------------------------------------------

/// As in etcd, root stays an administrator while authentication is enabled.
std::optional<error> protect_root(const access_rules& rules) {
  return rules.judged() ? std::optional<error>{errors::invalid_auth_management} : std::nullopt;
}

/// Fails the call and returns false if the password cannot be stored.
bool take_password(const rpc& in, const secret_text& password, const std::string& hashed, auth_change& out) {
  auto& call = *in.call;
  const std::size_t bytes_min = in.node.options().is_etcd_mode ? 0 : password_bytes_min;
  if (!hashed.empty()) {
    fail(call,
         own_error(grpc_code::invalid_argument, "A hashed password is not accepted; send the password."));
    return false;
  }
  if (const auto bytes = password.reveal().size(); bytes < bytes_min || bytes > password_bytes_max) {
    fail(call,
         own_error(grpc_code::invalid_argument, "A password must be " + std::to_string(bytes_min) + " to " +
                                                    std::to_string(password_bytes_max) + " bytes long."));
    return false;
  }
  // As in etcd, a new user can have the empty password, but a change to it removes the password.
  if (!password.empty() || out.change.edit().kind() == access::Edit::ADD_USER)
    out.password = password;
  return true;
}

// --- queries -------------------------------------------------------------------------------------

/// Returns the response's fields, or an error. `is_admin` is false if the page has only the caller's user
/// and roles.
using page_view = std::function<std::variant<std::string, error>(const access::Page& page, bool is_admin)>;

void run_query(const rpc& in, required_right right, page_view view) {
  in.node.admit(in.call, {.right = right},
                [&node = in.node, call = in.call, view = std::move(view)](const principal& who) {
                  auto request = query_for(access::Query::ALL);
                  request.who = who;
                  request.timeout = node.timeout_of(*call);
                  node.submit(std::move(request), [&node, call, who, view](const client_reply& reply) {
                    access::Page page;
                    if (!read_answer(*call, reply, page))
                      return;
                    const auto rules = node.access().rules();
                    const std::array needs{access_need{access_verb::admin}};
                    const auto result = view(page, !rules || !rules->refuse(who, needs));
                    if (const auto* why = std::get_if<error>(&result))
                      return fail(*call, *why);
                    node.reply(*call, node.local_revision(), std::get<std::string>(result));
                  });
                });
}

/// Returns a sorted list of names as field 2.
std::string name_list(std::vector<std::string_view> names) {
  std::ranges::sort(names);
  std::string out;
  for (const auto name : names)
    append_bytes(out, 2, name);
  return out;
}

void log_in(context& node, const grpc_call_ptr& call, const std::string& user, principal who) {
  call->credit_connection_to(who.name);
  auto issued = node.access().issue_login(user);
  issued.request.who = std::move(who);
  issued.request.timeout = node.timeout_of(*call);
  node.submit(std::move(issued.request), [&node, call, text = issued.token.text](const client_reply& reply) {
    if (succeeded(*call, reply))
      node.reply_with(*call, node.local_revision(),
                      [&](std::string& out) { append_bytes(out, 2, text.reveal()); });
  });
}

void check_login(context& node, const grpc_call_ptr& call, const std::string& user,
                 const secret_text& password, bool is_current) {
  node.admit(
      call,
      {.right = required_right::none,
       .audited = audit_class::always,
       .more = [user, password](request_guard& guard) { return guard.authenticate_as(user, password); },
       .is_current = is_current},
      [&node, call, user](principal who) { log_in(node, call, user, std::move(who)); });
}

}  // namespace

void serve_auth_enable(const rpc& in) {
  auth_change wanted;
  wanted.change.set_judged(true);
  wanted.check = [](const access_rules& rules) -> std::optional<error> {
    if (rules.judged())
      return std::nullopt;
    const auto* root = rules.find_user(etcd_root);
    if (root == nullptr || root->disabled())
      return errors::no_root_user;
    if (!has_role(*root, first_admin))
      return errors::no_root_role;
    return std::nullopt;
  };
  run_change(in, std::move(wanted));
}

void serve_auth_disable(const rpc& in) {
  auth_change wanted;
  wanted.change.set_judged(false);
  run_change(in, std::move(wanted));
}

void serve_auth_status(const rpc& in) {
  run_query(in, required_right::admin, [&node = in.node](const access::Page& page, bool) {
    const auto rules = node.access().rules();
    pb::AuthStatusResponse response;
    response.set_enabled(page.judged());
    response.set_authrevision(1 + (rules ? rules->version() : 0));
    return response.SerializeAsString();
  });
}

void serve_authenticate(const rpc& in) {
  pb::AuthenticateRequest request;
  secret_text password;
  if (!parse_with_password(in, request, password))
    return;
  const auto rules = in.node.access().rules();
  // A login that is over the limits is refused by the guard at once, without reading from the cluster.
  if (rules && rules->judged() &&
      in.node.access().identities().throttle(*rules, request.name(), password, in.call->peer_address(),
                                             access_control::now()))
    return check_login(in.node, in.call, request.name(), password, false);
  // Authentication may have just been enabled or disabled at another node.
  in.node.catch_up(in.node.timeout_of(*in.call), [&node = in.node, call = in.call, user = request.name(),
                                                  password](const client_reply& reply) {
    if (!succeeded(*call, reply))
      return;
    if (const auto current = node.access().rules(); !current || !current->judged())
      return fail(*call, errors::auth_not_enabled);
    check_login(node, call, user, password, true);
  });
}

void serve_user_add(const rpc& in) {
  pb::AuthUserAddRequest request;
  secret_text password;
  if (!parse_with_password(in, request, password))
    return;
  if (request.name().empty())
    return fail(*in.call, errors::no_user);
  auth_change wanted{.conflict = errors::user_exists};
  wanted.edit(access::Edit::ADD_USER, request.name(), {});
  if (request.options().no_password() || take_password(in, password, request.hashedpassword(), wanted))
    run_change(in, std::move(wanted), {request.name()});
}

void serve_user_change_password(const rpc& in) {
  pb::AuthUserChangePasswordRequest request;
  secret_text password;
  if (!parse_with_password(in, request, password))
    return;
  auth_change wanted;
  wanted.edit(access::Edit::SET_PASSWORD, request.name(), {});
  if (take_password(in, password, request.hashedpassword(), wanted))
    run_change(in, std::move(wanted), {request.name()});
}

void serve_user_delete(const rpc& in) {
  pb::AuthNameRequest request;
  if (!in.parse(request))
    return;
  auth_change wanted;
  wanted.change.set_delete_user(request.name());
  if (request.name() == etcd_root)
    wanted.check = protect_root;
  run_change(in, std::move(wanted), {request.name()});
}

void serve_user_grant_role(const rpc& in) {
  pb::AuthUserGrantRoleRequest request;
  if (!in.parse(request))
    return;
  auth_change wanted;
  wanted.edit(access::Edit::GRANT_ROLE, request.user(), stored_role(in.node, request.role()));
  // A script for etcd that uses such a name means a role of its own, not access to all keys.
  if (!in.node.options().is_etcd_mode && find_built_in(request.role()) != nullptr)
    return fail(*in.call, own_error(grpc_code::invalid_argument,
                                    "The role " + request.role() +
                                        " is built in and is not limited to keys. Choose another name, or "
                                        "assign it with the quorate command."));
  run_change(in, std::move(wanted), {request.user(), request.role()});
}

void serve_user_revoke_role(const rpc& in) {
  pb::AuthUserRevokeRoleRequest request;
  if (!in.parse(request))
    return;
  auth_change wanted{.conflict = errors::role_not_granted};
  wanted.edit(access::Edit::REVOKE_ROLE, request.name(), stored_role(in.node, request.role()));
  if (request.name() == etcd_root && stored_role(in.node, request.role()) == first_admin)
    wanted.check = protect_root;
  run_change(in, std::move(wanted), {request.name(), request.role()});
}

void serve_user_get(const rpc& in) {
  pb::AuthNameRequest request;
  if (!in.parse(request))
    return;
  run_query(in, required_right::user,
            [&node = in.node, name = request.name()](const access::Page& page,
                                                     bool is_admin) -> std::variant<std::string, error> {
              const auto found = std::ranges::find(page.users(), name, &access::Page::NamedUser::name);
              if (found == page.users().end())
                return static_cast<error>(is_admin ? errors::user_not_found : errors::forbidden);
              std::vector<std::string_view> roles;
              for (const auto& role : found->user().roles())
                roles.push_back(shown_role(node, role));
              return name_list(std::move(roles));
            });
}

void serve_user_list(const rpc& in) {
  run_query(in, required_right::admin, [](const access::Page& page, bool) {
    std::vector<std::string_view> names;
    for (const auto& user : page.users())
      names.emplace_back(user.name());
    return name_list(std::move(names));
  });
}

void serve_role_add(const rpc& in) {
  pb::AuthNameRequest request;
  if (!in.parse(request))
    return;
  if (request.name().empty())
    return fail(*in.call, errors::empty_role);
  auth_change wanted{.conflict = errors::role_exists, .changes_root_role = request.name() == etcd_root};
  wanted.edit(access::Edit::ADD_ROLE, {}, stored_role(in.node, request.name()));
  run_change(in, std::move(wanted), {request.name()});
}

void serve_role_delete(const rpc& in) {
  pb::AuthRoleRequest request;
  if (!in.parse(request))
    return;
  auth_change wanted{.changes_root_role = request.role() == etcd_root};
  if (wanted.changes_root_role)
    wanted.check = protect_root;
  wanted.change.set_delete_role(stored_role(in.node, request.role()));
  run_change(in, std::move(wanted), {request.role()});
}

void serve_role_grant_permission(const rpc& in) {
  pb::AuthRoleGrantPermissionRequest request;
  if (!in.parse(request))
    return;
  if (!request.has_perm())
    return fail(*in.call, errors::permission_not_given);
  const auto& permission = request.perm();
  auto grant = grant_for(in.node, permission.key(), permission.range_end());
  if (permission.key().empty() || (!grant.to().empty() && grant.to() <= grant.from()) ||
      !pb::Permission::Type_IsValid(permission.permtype()))
    return fail(*in.call, errors::invalid_auth_management);
  if (permission.permtype() != pb::Permission::WRITE)
    grant.add_verbs(static_cast<std::uint32_t>(access_verb::read));
  if (permission.permtype() != pb::Permission::READ)
    grant.add_verbs(static_cast<std::uint32_t>(access_verb::write));
  auth_change wanted{.changes_root_role = request.name() == etcd_root};
  wanted.keys =
      keys_of_grant(in.node, grant, has_verb(grant, access_verb::read), has_verb(grant, access_verb::write));
  *wanted.edit(access::Edit::SET_GRANT, {}, stored_role(in.node, request.name())).mutable_grant() =
      std::move(grant);
  run_change(in, std::move(wanted), {request.name()});
}

void serve_role_revoke_permission(const rpc& in) {
  pb::AuthRoleRevokePermissionRequest request;
  if (!in.parse(request))
    return;
  auth_change wanted{.conflict = errors::permission_not_granted,
                     .changes_root_role = request.role() == etcd_root};
  auto grant = grant_for(in.node, request.key(), request.range_end());
  wanted.keys = keys_of_grant(in.node, grant, true, true);
  *wanted.edit(access::Edit::REMOVE_GRANT, {}, stored_role(in.node, request.role())).mutable_grant() =
      std::move(grant);
  run_change(in, std::move(wanted), {request.role()});
}

void serve_role_get(const rpc& in) {
  pb::AuthRoleRequest request;
  if (!in.parse(request))
    return;
  run_query(in, required_right::user,
            [&node = in.node, name = stored_role(in.node, request.role())](
                const access::Page& page, bool is_admin) -> std::variant<std::string, error> {
              const auto may_see = is_admin || std::ranges::any_of(page.users(), [&](const auto& own) {
                                     return has_role(own.user(), name);
                                   });
              if (!may_see && node.options().is_etcd_mode)
                return static_cast<error>(errors::forbidden);
              if (const auto* built_in = find_built_in(name);
                  built_in != nullptr && !(name == first_admin && page.etcd_users())) {
                pb::AuthRoleGetResponse response;
                add_permission(response, built_in->verbs[static_cast<std::size_t>(access_verb::read)],
                               built_in->verbs[static_cast<std::size_t>(access_verb::write)], {});
                return response.SerializeAsString();
              }
              const auto found = std::ranges::find(page.roles(), name, &access::Page::NamedRole::name);
              if (found == page.roles().end())
                return static_cast<error>(is_admin ? errors::role_not_found : errors::forbidden);
              return permissions_of(node, found->role()).SerializeAsString();
            });
}

void serve_role_list(const rpc& in) {
  run_query(in, required_right::admin, [&node = in.node](const access::Page& page, bool) {
    std::vector<std::string_view> names;
    if (!page.etcd_users())
      names.push_back(etcd_root);
    for (const auto& role : page.roles())
      if (role.name() != etcd_root && (page.etcd_users() || role.name() != first_admin))
        names.push_back(shown_role(node, role.name()));
    return name_list(std::move(names));
  });
}

}  // namespace quorate::etcd
