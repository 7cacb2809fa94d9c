// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/api/auth_grants.hpp"

#include "runtime/access/etcd_roles.hpp"
#include "runtime/etcd/files/permissions.hpp"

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
  etcd_files::append_permission(*out.mutable_perm(), reads, writes, keys);
}

pb::AuthRoleGetResponse permissions_of(const context& node, const access::Role& role) {
  pb::AuthRoleGetResponse out;
  etcd_files::list_permissions(*out.mutable_perm(), role, node.service());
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
