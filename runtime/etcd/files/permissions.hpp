// SPDX-License-Identifier: BSD-3-Clause
// Presents a role's grants as etcd's permissions, for its API and for its database.
#pragma once

#include "runtime/access/roles.hpp"
#include "runtime/machines/kv/reading.hpp"

#include <algorithm>

namespace quorate::etcd_files {

/// Adds nothing if neither verb is allowed.
template <class Permission>
void append_permission(google::protobuf::RepeatedPtrField<Permission>& out, bool reads, bool writes,
                       const kvs::key_range& keys) {
  if (!reads && !writes)
    return;
  auto& permission = *out.Add();
  permission.set_permtype(!writes ? Permission::READ : reads ? Permission::READWRITE : Permission::WRITE);
  if (keys.one_key() && !keys.from.empty())
    permission.set_key(keys.from);
  else
    keys.name(permission);
}

/// Lists the grants for the key-value store `store`, by key, as etcd searches them. Others have no equivalent in etcd.
template <class Permission>
void list_permissions(google::protobuf::RepeatedPtrField<Permission>& out, const access::Role& role,
                      service_id store) {
  for (const auto& grant : role.grants())
    if (grant.keyspace().empty() && (grant.service() == 0 || grant.service() == store + 1U))
      append_permission(out, has_verb(grant, access_verb::read), has_verb(grant, access_verb::write),
                        {grant.from(), grant.to()});
  std::stable_sort(
      out.pointer_begin(), out.pointer_end(),
      [](const Permission* left, const Permission* right) { return left->key() < right->key(); });
}

}  // namespace quorate::etcd_files
