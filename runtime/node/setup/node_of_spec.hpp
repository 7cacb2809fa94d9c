// SPDX-License-Identifier: BSD-3-Clause
// From a cluster's spec to what one of its nodes is made from.
#pragma once

#include "runtime/node/node_setup.hpp"
#include "runtime/spec/cluster_spec.hpp"

namespace quorate {

/// All that the spec says of this node. Store, journal and link account, which the spec knows nothing of, are the caller's
/// to add. \pre the spec was checked: it names a protocol, a policy, a strategy and, unless `own_machine` is given, a state
/// machine that there are
///
/// Keyspaces can use every registered machine, and `own_machine` under the name `spec.machine`. The caller
/// may add others to `shards.machines`.
[[nodiscard]] node_setup node_of_spec(const cluster_spec& spec, const node_spec& self, disk_id disk,
                                      boot_id boot, machine_factory own_machine = nullptr,
                                      const protocol* own_protocol = nullptr);

/// The keyspace as a request to the planner states it.
[[nodiscard]] shards::Keyspace keyspace_of_spec(const keyspace_spec& wanted);

}  // namespace quorate
