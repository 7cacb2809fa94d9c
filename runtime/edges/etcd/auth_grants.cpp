// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/edges/etcd/auth_grants.hpp"

#include "runtime/access/etcd_roles.hpp"

#include <algorithm>

namespace quorate::etcd {

namespace {

/// As a key it is the first of all, and as the end of a range it stands for no end.
constexpr std::string_view zero_key{"\0", 1};

}  // namespace

access::Grant grant_for(const context& node, std::string_view key, std::string_view range_end) {
  return grant_from_etcd(node.service(), key, range_end);
}

std::vector<access_need> keys_of_grant(const context& node, const access::Grant& grant, bool reads,
                                       bool writes) {
  std::vector<access_need> keys;
  if (reads)
    keys.push_back({access_verb::read, node.service(), grant.from(), grant.to()});
  if (writes)
    keys.push_back({access_verb::write, node.service(), grant.from(), grant.to()});
  return keys;
}

void add_permission(pb::AuthRoleGetResponse& out, bool reads, bool writes, const kvs::key_range& keys) {
  if (!reads && !writes)
    return;
  auto& permission = *out.add_perm();
  permission.set_permtype(!writes ? pb::Permission::READ
                          : reads ? pb::Permission::READWRITE
                                  : pb::Permission::WRITE);
  if (keys.one_key() && !keys.from.empty())
    permission.set_key(keys.from);
  else
    keys.name(permission);
}

pb::AuthRoleGetResponse permissions_of(const context& node, const access::Role& role) {
  pb::AuthRoleGetResponse out;
  for (const auto& grant : role.grants())
    if (grant.keyspace().empty() && (grant.service() == 0 || grant.service() == node.service() + 1U))
      add_permission(out, has_verb(grant, access_verb::read), has_verb(grant, access_verb::write),
                     {grant.from(), grant.to()});
  std::stable_sort(out.mutable_perm()->pointer_begin(), out.mutable_perm()->pointer_end(),
                   [](const pb::Permission* a, const pb::Permission* b) { return a->key() < b->key(); });
  return out;
}

void match_stored_grant(const access_rules& rules, access::Edit& edit) {
  const auto* role = rules.find_role(edit.role());
  if (role == nullptr || !edit.has_grant() || !edit.grant().from().empty())
    return;
  for (const auto& stored : role->grants())
    if (stored.from() == zero_key && stored.to() == edit.grant().to() && stored.keyspace().empty() &&
        stored.service() == edit.grant().service())
      edit.mutable_grant()->set_from(stored.from());
}

}  // namespace quorate::etcd
