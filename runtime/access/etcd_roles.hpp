// SPDX-License-Identifier: BSD-3-Clause
// How etcd's roles and permissions are stored.
#pragma once

#include "runtime/access/roles.hpp"

namespace quorate {

/// The name of both the user and the role in etcd.
inline constexpr std::string_view etcd_root = "root";
/// In etcd mode, it precedes a role that has the name of a built-in one, and so must not get its privileges.
inline constexpr std::string_view etcd_role_prefix = "etcd:";

[[nodiscard]] inline std::string role_from_etcd(std::string_view name) {
  if (name == etcd_root)
    return std::string{first_admin};
  const auto is_reserved = find_built_in(name) != nullptr || name.starts_with(etcd_role_prefix);
  return std::string{is_reserved ? etcd_role_prefix : ""}.append(name);
}

[[nodiscard]] inline std::string_view role_for_etcd(std::string_view stored) {
  return stored == first_admin
             ? etcd_root
             : stored.substr(stored.starts_with(etcd_role_prefix) ? etcd_role_prefix.size() : 0);
}

/// Returns a grant without verbs for etcd's key range.
[[nodiscard]] inline access::Grant grant_from_etcd(service_id service, std::string_view key,
                                                   std::string_view range_end) {
  // As a key it is the first of all, and as the end of a range it stands for no end.
  constexpr std::string_view zero{"\0", 1};
  access::Grant grant;
  grant.set_service(service + 1U);
  // No key is empty, so a range from the zero byte on is the same as one without a beginning.
  if (key != zero || range_end.empty())
    grant.set_from(key.data(), key.size());
  if (range_end.empty())
    grant.set_to(std::string{key} + '\0');
  else if (range_end != zero)
    grant.set_to(range_end.data(), range_end.size());
  return grant;
}

}  // namespace quorate
