// SPDX-License-Identifier: BSD-3-Clause
// Scenarios with a slow member, a hung disk or overload.
#pragma once

#include "tests/harness/core/scenario.hpp"

namespace quorate::testing {

/// Three members at about half of their capacity, with the checks of their service. One fault lasts for 15 s:
/// - `slow_executor`: `member` executes at a tenth of the others' speed;
/// - `slow_disk`: its syncs take 200 ms;
/// - `hung_disk`: they do not end;
/// - `overload`: the clients of all members together send three times the capacity.
/// With `in_keyspace`, the load goes to a keyspace of one shard.
[[nodiscard]] scenario slow_scenario(std::uint64_t seed, fault_kind kind, node_id member, bool in_keyspace);

/// Draws one of those with its severity, and adds crashes, cuts and changes of the epoch.
[[nodiscard]] scenario draw_slow_scenario(std::uint64_t seed, bool in_keyspace);

}  // namespace quorate::testing
