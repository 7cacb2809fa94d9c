// SPDX-License-Identifier: BSD-3-Clause
// Removes a node from the cluster after moving its shard replicas away.
#pragma once

#include "runtime/ports/gateway/reconfiguration.hpp"
#include "runtime/shards/keyspace_messages.hpp"
#include "runtime/shards/shard_view.hpp"

#include <functional>

namespace quorate {

/// The operations of the node that takes the request. Each calls its handler once, on any thread.
struct removal_backend {
  std::function<shared_view()> view;  ///< returns null before the node has a cluster
  std::function<void(keyspace_admin, std::function<void(const client_reply&)>)> administer;
  std::function<void(reconfiguration_request, std::function<void(reconfiguration_reply)>)> reconfigure;
  duration delay{};  ///< see shard_settings::removal_delay
};

/// Drains the node if the cluster has keyspaces or a delay, and then removes it. If the replicas are still moving at the
/// request's timeout, the reply has the state "draining", and a member completes the removal.
/// \pre `request` is a removal
void remove_node(removal_backend backend, reconfiguration_request request,
                 std::function<void(reconfiguration_reply)> done);

/// Cancels the node's drain, if it has one, and then makes it a member.
/// \pre `request` is an addition
void keep_node(const removal_backend& backend, reconfiguration_request request,
               std::function<void(reconfiguration_reply)> done);

}  // namespace quorate
