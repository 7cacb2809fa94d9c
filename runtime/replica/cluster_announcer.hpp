// SPDX-License-Identifier: BSD-3-Clause
// Passes the shard map and the members from group 0's state to the reconciler.
#pragma once

#include "runtime/replica/replica_view.hpp"

namespace quorate {

/// Invariant: nothing from a quarantined state is announced.
class cluster_announcer {
public:
  /// Sends `cluster_changed` if the map, the epoch record or the access rules have changed.
  void announce(const replica_view& group, replica_out& o);
  /// At a non-member: whether the members are silent while this node still routes or holds shards. They report only to
  /// the cluster's nodes, so a node that was removed while it was cut off has to ask them.
  [[nodiscard]] bool may_have_been_removed(const replica_view& group, time_point now) const;

private:
  cluster_changed announced_;
};

}  // namespace quorate
