// SPDX-License-Identifier: BSD-3-Clause
// Keeps the record of a forced epoch of group 0 when the next forced recovery takes its row.
#pragma once

#include "actors/journal.hpp"
#include "actors/messages.pb.h"

#include <vector>

namespace quorate {

/// No log entry begins a forced epoch, so a replay from a state that was flushed before it needs its record.
[[nodiscard]] journal_op earlier_forced_row(const wire::Epoch& record);

/// Returns those records, the oldest first. `saved` is the replica's journal space.
[[nodiscard]] std::vector<wire::Epoch> earlier_forced_epochs(const journal_view& saved);

}  // namespace quorate
