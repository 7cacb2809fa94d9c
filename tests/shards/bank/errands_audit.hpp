// SPDX-License-Identifier: BSD-3-Clause
// Checks that the engine has dropped nothing that the bank's errands leave undone.
#pragma once

#include "tests/shards/bank/payments_audit.hpp"

#include <map>

namespace quorate::testing::bank::payments {

/// The checks "failed steps", "open work", "unread signals", "cancelled calls", "late effects" and "inputs". Returns how
/// often each had something to check. \pre no group has lost a part of its history
std::map<std::string, std::uint64_t> audit_errands(std::span<const group_notes> groups, verdict& result);

}  // namespace quorate::testing::bank::payments
