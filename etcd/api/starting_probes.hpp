// SPDX-License-Identifier: BSD-3-Clause
// The probes of the etcd port while the node is starting; defined with the others, in health_service.cpp.
// Internal header: it may change in any release.
#pragma once

#include "etcd/grpc/grpc_server.hpp"

namespace quorate::etcd {

/// Liveness probes pass, because a restart would only begin the start again. The others fail.
void add_starting_probes(grpc_server& server);

}  // namespace quorate::etcd
