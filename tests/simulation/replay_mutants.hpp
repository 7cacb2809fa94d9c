// SPDX-License-Identifier: BSD-3-Clause
// Runs mutants on their known failing seeds.
#pragma once

#include "tests/harness/sim/mutants.hpp"

namespace quorate::testing {

/// Like `hunt`, but searches only for the mutants that their recorded seed does not expose. With --seeds it searches for all.
[[nodiscard]] std::vector<capture> replay_mutants(std::span<const mutant> table, const protocol& ordering,
                                                  std::uint64_t seeds_max = 20'000);

}  // namespace quorate::testing
