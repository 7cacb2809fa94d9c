// SPDX-License-Identifier: BSD-3-Clause
// Converts between etcd's permissions and the grants of a role.
#pragma once

#include "runtime/access/roles.hpp"
#include "runtime/etcd/api/etcd.pb.h"
#include "runtime/etcd/api/services.hpp"
#include "runtime/machines/kv/reading.hpp"

#include <string_view>
#include <vector>

namespace quorate::etcd {

/// Returns a grant without verbs for etcd's key range.
access::Grant grant_for(const context& node, std::string_view key, std::string_view range_end);

/// The keys of a grant, with each of the verbs.
std::vector<access_need> keys_of_grant(const context& node, const access::Grant& grant, bool reads,
                                       bool writes);

/// Adds nothing if neither verb is allowed.
void add_permission(pb::AuthRoleGetResponse& out, bool reads, bool writes, const kvs::key_range& keys);

/// Lists the grants for the key-value store, by key. Others have no equivalent in etcd.
pb::AuthRoleGetResponse permissions_of(const context& node, const access::Role& role);

/// Earlier releases stored a range from the first key with its zero byte. Such a grant is edited in that form.
void match_stored_grant(const access_rules& rules, access::Edit& edit);

}  // namespace quorate::etcd
