// SPDX-License-Identifier: BSD-3-Clause
// Bugs planted in questions and workflows.
#pragma once

#include "tests/shards/bank/bank_mutants.hpp"

namespace quorate::testing::bank::payments {

[[nodiscard]] std::span<const bank_mutant> payment_mutants();
[[nodiscard]] std::span<const bank_mutant> auction_mutants();

}  // namespace quorate::testing::bank::payments
