// SPDX-License-Identifier: BSD-3-Clause
// Checks of how well a cluster serves while its faults last.
#pragma once

#include "tests/harness/sim/cluster.hpp"

namespace quorate::testing {

/// How soon after an overload the service must be normal.
inline constexpr duration overload_recovery_max = std::chrono::seconds{3};

/// Starts the check `readiness`: no node is ready for 5 s without completing a write and a linearizable read, in group 0
/// and in each shard. It sends these probes itself. During an overload, a refusal as `overloaded` also counts.
/// `load` is null without keyspaces.
void check_readiness(cluster& nodes, sim_context& around, workload& work, keyspace_load* load);

/// Starts the check `queues` for each overload, until another fault interferes with it:
/// - each write succeeds within 4 s or is refused as `overloaded`, which the check `refusal` holds it to;
/// - writes succeed at 80 percent of an executor's capacity or more, and all members stay ready;
/// - after `overload_recovery_max`, each request succeeds at the usual speed.
void check_queues(cluster& nodes, sim_context& around);

}  // namespace quorate::testing
