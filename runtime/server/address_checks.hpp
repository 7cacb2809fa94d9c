// SPDX-License-Identifier: BSD-3-Clause
// Checks at startup that peers and clients can use a node's addresses.
#pragma once

#include "runtime/base/log/node_logger.hpp"
#include "runtime/base/tls/tls_context.hpp"
#include "runtime/spec/cluster_spec.hpp"

namespace quorate {

/// Returns `self` with the hosts to bind. Debian maps a machine's own name to a loopback address, which peers on
/// other machines cannot reach. Ports with TLS then bind all interfaces, and the others get a warning.
/// It may wait some seconds for name lookups.
[[nodiscard]] node_spec with_reachable_binds(const cluster_spec& spec, node_spec self, node_logger& log);

/// Warns about each host that the node advertises to clients and that its certificate lacks. `tls` may be null.
void check_advertised_hosts(const cluster_spec& spec, const node_spec& self, const tls_context* tls,
                            node_logger& log);

}  // namespace quorate
