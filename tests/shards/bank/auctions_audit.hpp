// SPDX-License-Identifier: BSD-3-Clause
// Compares the notes of the bank's auctions with a sequential model.
#pragma once

#include "tests/shards/bank/payments_audit.hpp"

namespace quorate::testing::bank::payments {

/// The checks "responses", "winners", "cancelled steps", "heartbeats" and "progress".
void audit_auctions(std::span<const group_notes> groups, audit_scope scope, verdict& result);

}  // namespace quorate::testing::bank::payments
