// SPDX-License-Identifier: BSD-3-Clause
// Validates a spec that a program has filled in.
#pragma once

#include "runtime/spec/cluster_spec.hpp"

namespace quorate {

/// Applies the checks and defaults of a config file, and returns the completed spec or a bad_config failure that names the
/// config key. It assigns node IDs. An empty `http_host` or `listen_host` means `host`, and a `listen_port` of 0 means `port`.
/// As in a file, TLS turns on access control, unless `named` contains "access". All other settings are kept.
[[nodiscard]] spec_result check_spec(cluster_spec spec, const known_names& known);

/// Fails with bad_config if `node` would expose passwords or all data beyond loopback with neither TLS nor `insecure`.
[[nodiscard]] status check_encryption(const cluster_spec& spec, const node_spec& node);

}  // namespace quorate
