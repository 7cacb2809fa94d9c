// SPDX-License-Identifier: BSD-3-Clause
// Runs the bank's askers and workflows in the simulator.
#pragma once

#include "tests/shards/bank/bank_workload.hpp"

namespace quorate::testing::bank::payments {

/// The part of `run_bank` for `bank_options::workflows`.
[[nodiscard]] report run_payments(const scenario& plan, const protocol& ordering, bank_options how);

}  // namespace quorate::testing::bank::payments
