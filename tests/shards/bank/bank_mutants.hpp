// SPDX-License-Identifier: BSD-3-Clause
// Bugs planted in the actors' time, timers, messages and events.
#pragma once

#include "tests/shards/bank/bank_workload.hpp"

#include <span>

namespace quorate::testing::bank {

struct bank_mutant {
  std::string_view name;
  std::string_view expected;  ///< the check that must catch it
  void (*plant)(bank_options&);
  scenario (*shape)(std::uint64_t seed);  ///< a scenario in which the bug has a chance
};

[[nodiscard]] std::span<const bank_mutant> bank_mutants();

}  // namespace quorate::testing::bank
