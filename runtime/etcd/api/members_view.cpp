// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/api/members_view.hpp"

#include <algorithm>

namespace quorate::etcd {

std::uint64_t member_id_in(const cluster_status& cluster, disk_id disk) {
  return cluster.record ? member_id_of(*cluster.record, disk) : disk.value;
}

std::uint64_t nominal_leader(const cluster_status& cluster) {
  const node_status* leader = nullptr;
  for (const auto& node : cluster.nodes)
    if (node.votes && node.reachable &&
        (leader == nullptr || (cluster.record && cluster.record->nominee() == node.disk.value)))
      leader = &node;
  return cluster.has_majority && leader != nullptr ? member_id_in(cluster, leader->disk) : 0;
}

bool is_learner(const wire::Epoch& record, disk_id disk) {
  return std::ranges::count(record.members(), disk.value, &wire::Member::disk) == 0;
}

wire::EtcdMember flags_of(const wire::Member& node) {
  wire::EtcdMember flags;
  if (!flags.ParseFromString(node.etcd_member()))
    flags.Clear();
  return flags;
}

wire::EtcdMember common_limits(const cluster_status& cluster, wire::EtcdMember own) {
  const auto lower = [](auto left, auto right) {
    return left == 0 || right == 0 ? left + right : std::min(left, right);
  };
  if (!cluster.record)
    return own;
  for (const auto& node : cluster.record->members()) {
    if (node.disk() == cluster.self.value)
      continue;
    const auto theirs = flags_of(node);
    own.set_quota_bytes(lower(own.quota_bytes(), theirs.quota_bytes()));
    own.set_request_bytes_max(lower(own.request_bytes_max(), theirs.request_bytes_max()));
    own.set_txn_ops_max(lower(own.txn_ops_max(), theirs.txn_ops_max()));
  }
  return own;
}

}  // namespace quorate::etcd
