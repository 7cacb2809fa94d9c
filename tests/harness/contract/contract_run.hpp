// SPDX-License-Identifier: BSD-3-Clause
// Checks each clause of the protocol contract directly, without the rest of a node.
#pragma once

#include "tests/harness/sim/simulator.hpp"

namespace quorate::testing {

/// Runs the protocol's roles against models of their replicas, with serialized messages. Of `plan` it takes the seed, the
/// number of members and the protocol's options. Writes every step to `trace` unless that is null.
/// \pre the protocol's messages are registered
[[nodiscard]] report run_contract(const scenario& plan, const protocol& ordering, std::FILE* trace);

}  // namespace quorate::testing
