// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/api/auth_change.hpp"

#include "runtime/access/roles.hpp"
#include "runtime/base/secrets/bcrypt.hpp"
#include "runtime/etcd/api/auth_grants.hpp"

#include <iomanip>
#include <sstream>

namespace quorate::etcd {

namespace {

void submit_change(context& node, const grpc_call_ptr& call, const principal& who,
                   const auth_change& wanted) {
  auto request = request_for(wanted.change);
  request.who = who;
  request.timeout = node.timeout_of(*call);
  node.submit(std::move(request), [&node, call, conflict = wanted.conflict](const client_reply& reply) {
    if (reply.code == errc::precondition_failed)
      fail(*call, conflict);
    else if (succeeded(*call, reply))
      node.reply(*call, node.local_revision());
  });
}

void check_and_submit(context& node, const grpc_call_ptr& call, const principal& who,
                      const std::shared_ptr<auth_change>& wanted) {
  const auto rules = node.access().rules();
  if (const auto why = wanted->check && rules ? wanted->check(*rules) : std::nullopt)
    return fail(*call, *why);
  if (wanted->changes_root_role && !(rules && rules->has_etcd_users()))
    return node.reply(*call, node.local_revision());
  if (const auto why = node.access().check_level(wanted->change))
    return fail(*call, error_of(*why));
  if (const auto why = node.access().complete(wanted->change, who))
    return static_cast<void>(succeeded(*call, {{}, why->code, payload{why->body}}));
  if (rules && wanted->change.has_edit())
    match_stored_grant(*rules, *wanted->change.mutable_edit());
  if (!wanted->password)
    return submit_change(node, call, who, *wanted);
  const auto hash = [wanted, cost = node.options().bcrypt_cost] {
    const auto& password = *wanted->password;
    wanted->change.mutable_edit()->set_password(
        cost != 0 && fits_bcrypt(password) ? bcrypt_hash(password, cost) : hash_password(password));
  };
  const auto hashed = [&node, call, who, wanted] {
    if (wanted->change.edit().password().empty())
      fail(*call, errors::too_many_requests);
    else if (!call->ended())
      submit_change(node, call, who, *wanted);
  };
  if (!node.run_aside(hash, hashed))
    fail(*call, errors::too_many_requests);
}

/// Quotes a name that could be taken for two.
std::string name_for_audit(std::string_view name) {
  if (!is_user_name(name))
    return "?";
  if (name.find_first_of(" \"") == std::string_view::npos)
    return std::string{name};
  std::ostringstream out;
  out << std::quoted(name);
  return out.str();
}

}  // namespace

void run_change(const rpc& in, auth_change change, std::initializer_list<std::string_view> names) {
  access_check check{
      .right = required_right::admin, .audited = audit_class::always, .bytes = in.request.size()};
  for (const auto name : names)
    check.subject.append(check.subject.empty() ? "" : " ").append(name_for_audit(name));
  if (!change.keys.empty())
    check.more = [keys = change.keys](request_guard& guard) {
      guard.name_keys(keys);
      return true;
    };
  in.node.admit(in.call, std::move(check),
                [&node = in.node, call = in.call,
                 wanted = std::make_shared<auth_change>(std::move(change))](const principal& who) {
                  node.catch_up(node.timeout_of(*call),
                                [&node, call, who, wanted](const client_reply& reply) {
                                  if (!call->ended() && succeeded(*call, reply))
                                    check_and_submit(node, call, who, wanted);
                                });
                });
}

}  // namespace quorate::etcd
