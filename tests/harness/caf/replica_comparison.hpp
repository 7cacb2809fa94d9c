// SPDX-License-Identifier: BSD-3-Clause
// Compares the replicas of a local cluster at the end of a test.
#pragma once

#include "runtime/embed/local_cluster.hpp"

#include <caf/actor_system.hpp>

#include <set>

namespace quorate::testing {

/// Lets this much time pass on a deterministic coordinator, for the nodes' actors and these `links` alone. A test's own
/// actors may refer to variables that are gone, so one that is woken meanwhile ends without handling its messages.
void run_only_nodes(caf::actor_system& system, const std::set<caf::actor_id>& links, duration time);

/// Returns a text that names two running nodes whose replicas have different states at the same log index. It is empty if
/// there are none. \pre nothing runs meanwhile
[[nodiscard]] std::string differing_replicas(const local_cluster& cluster);

}  // namespace quorate::testing
