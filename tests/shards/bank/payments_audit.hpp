// SPDX-License-Identifier: BSD-3-Clause
// Compares the notes of the bank's askers and workflows with a sequential model.
#pragma once

#include "runtime/framework/effects/workflows.pb.h"
#include "tests/harness/core/check.hpp"
#include "tests/shards/bank/payments.hpp"

namespace quorate::testing::bank::payments {

/// A Note, with what its event says about it.
struct dated_note : Note {
  std::string key;
  bool is_of_payment = false;
  std::int64_t time_ms = 0;
};

[[nodiscard]] inline std::string label(const dated_note& note) {
  return "note " + std::to_string(note.id) + " of " + note.key + " at " + std::to_string(note.time_ms);
}

/// One group's final state.
struct group_notes {
  std::vector<dated_note> notes;  ///< in the order of their events
  std::vector<dated_note> auction_notes;
  std::vector<dated_note> errand_notes;
  std::int64_t balance = 0;
  workflow_wire::Listing payments;
  workflow_wire::Listing reviews;
  effect_wire::DeadLetters dead;
};

/// What the scenario allows to conclude.
struct audit_scope {
  bool is_whole = true;  ///< no group has lost a part of its history, or was paused
  bool has_right_clocks = true;
};

/// The checks "ends", "signals", "tasks", "cancellations", "versions", "timers", "late replies", "callers", "questions",
/// "abandoned tasks", "called runs", "money" and "progress".
void audit_payments(std::span<const group_notes> groups, audit_scope scope, verdict& result);

}  // namespace quorate::testing::bank::payments
