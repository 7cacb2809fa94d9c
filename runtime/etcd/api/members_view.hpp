// SPDX-License-Identifier: BSD-3-Clause
// The cluster in the terms of the etcd API.
#pragma once

#include "runtime/members/listings.hpp"
#include "runtime/ports/gateway/cluster_status.hpp"

namespace quorate::etcd {

[[nodiscard]] std::uint64_t member_id_in(const cluster_status& cluster, disk_id disk);

/// There is no leader, but tools expect that exactly one member is named: the nominee of MoveLeader, or else the first
/// reachable one. Returns its member ID, or 0 without a majority.
[[nodiscard]] std::uint64_t nominal_leader(const cluster_status& cluster);

/// Whether the node has no vote.
[[nodiscard]] bool is_learner(const wire::Epoch& record, disk_id disk);

/// What the node has published. Empty until it has, and outside etcd mode.
[[nodiscard]] wire::EtcdMember flags_of(const wire::Member& node);

/// The lowest quota and limits among the voting members and `own`, which are this node's flags.
[[nodiscard]] wire::EtcdMember common_limits(const cluster_status& cluster, wire::EtcdMember own);

}  // namespace quorate::etcd
