// SPDX-License-Identifier: BSD-3-Clause
// Admits, checks and submits the changes of etcd's Auth service.
#pragma once

#include "runtime/base/secrets/passwords.hpp"
#include "runtime/etcd/api/services.hpp"
#include "runtime/ports/auth/access_requests.hpp"

#include <functional>
#include <initializer_list>
#include <optional>

namespace quorate::etcd {

/// A change of users or roles by an administrator.
struct auth_change {
  access::Change change = {};
  /// The error if the change finds that its user, role or grant already exists, or is missing.
  known_error conflict = errors::invalid_auth_management;
  /// May reject the change, given the current rules.
  std::function<std::optional<error>(const access_rules&)> check = {};
  std::vector<access_need> keys = {};        ///< for the audit log
  std::optional<secret_text> password = {};  ///< to be hashed into the change's edit
  bool changes_root_role = false;            ///< succeeds without effect where that role has no row

  access::Edit& edit(access::Edit::Kind kind, const std::string& user, const std::string& role) {
    auto& out = *change.mutable_edit();
    out.set_kind(kind);
    out.set_user(user);
    out.set_role(role);
    return out;
  }
};

/// Ends the call with the result. `names` are the user and role that the audit log shows.
void run_change(const rpc& in, auth_change change, std::initializer_list<std::string_view> names = {});

}  // namespace quorate::etcd
