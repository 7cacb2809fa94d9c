// SPDX-License-Identifier: BSD-3-Clause
// The options of a node's HTTP port that follow from its configuration.
#pragma once

#include "runtime/ports/http/http_options.hpp"
#include "runtime/spec/cluster_spec.hpp"

namespace quorate {

/// Returns the options that hold whether the node starts, waits to join or runs. The caller adds TLS and the limits that depend on
/// file descriptors.
[[nodiscard]] http_options configured_http(const cluster_spec& spec, const node_spec& self);

/// The names under which the node's HTTP and etcd ports may be called without credentials.
[[nodiscard]] host_filter configured_hosts(const cluster_spec& spec);

}  // namespace quorate
