// SPDX-License-Identifier: BSD-3-Clause
// Decides which peers a node connects to, and at which addresses.
#pragma once

#include "actors/messages.pb.h"
#include "runtime/ports/gateway/cluster_status.hpp"
#include "runtime/spec/cluster_spec.hpp"
#include "runtime/transport/transport.hpp"

namespace quorate {

/// Returns the members and observers of `record`, highest ID first. It adds the members of `at_join`, because a node that
/// joins starts in an old epoch whose members may all be gone.
[[nodiscard]] std::vector<member> known_nodes(const wire::Epoch& record, const wire::Epoch& at_join);

/// Returns all of `nodes` except `self`, each with up to two addresses: from its record, the spec or `at_join`.
/// \pre `nodes` is the result of `known_nodes` for `record` and `at_join`
[[nodiscard]] std::vector<transport_peer> peers_among(const std::vector<member>& nodes,
                                                      const wire::Epoch& record, const cluster_spec& spec,
                                                      const node_spec& self, const wire::Epoch& at_join);

/// The policy for a node of the spec until the cluster's record names it.
[[nodiscard]] connection_policy configured_policy(const cluster_spec& spec, const node_spec& self,
                                                  const node_spec& other);

/// A node's identity and addresses, which are the configured ones until it has published its own.
[[nodiscard]] node_status published_status(const wire::Member& record, bool votes, const cluster_spec& spec);

}  // namespace quorate
