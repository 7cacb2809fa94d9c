// SPDX-License-Identifier: BSD-3-Clause
// The nodes that have left the cluster and may still connect.
#pragma once

#include "actors/messages.pb.h"
#include "runtime/spec/cluster_spec.hpp"
#include "runtime/transport/transport.hpp"

namespace quorate {

/// Adds the former nodes of `record` to `peers`, unless the spec or `peers` has their IDs. They get no
/// address, so they are never dialled. A node that was down during its removal connects in order to learn of
/// it.
void add_former_peers(std::vector<transport_peer>& peers, const wire::Epoch& record, const cluster_spec& spec,
                      const node_spec& self);

}  // namespace quorate
