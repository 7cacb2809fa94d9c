// SPDX-License-Identifier: BSD-3-Clause
// A keyspace with one append-only log, replicated on all nodes of a power-loss run.
#pragma once

#include "tests/harness/process/append_history.hpp"
#include "tests/harness/process/process_cluster.hpp"

namespace quorate::testing {

/// The configuration lines that create the keyspace.
[[nodiscard]] std::string keyspace_log_spec(std::size_t nodes);

/// One endpoint for each node.
[[nodiscard]] std::vector<endpoint> keyspace_log_endpoints(const process_cluster& cluster);

/// Waits until every running node serves the keyspace. Returns false after `timeout`, or if none runs.
[[nodiscard]] bool wait_for_keyspace_log(process_cluster& cluster, std::chrono::milliseconds timeout);

/// Checks the log against what clients have seen, and appends to it. Returns the failure, whose first line
/// names its kind, or an empty string.
[[nodiscard]] std::string check_keyspace_log(process_cluster& cluster, const append_history& seen);

}  // namespace quorate::testing
