// SPDX-License-Identifier: BSD-3-Clause
// The rules of `quorate doctor` for nodes that receive a snapshot or are stuck in a batch.
#pragma once

#include "runtime/cli/doctor/diagnosis.hpp"

namespace quorate::cli {

/// Adds a finding for each stalled batch and each snapshot of these nodes. A node that has dropped its state for one reports a quarantine
/// without having diverged, so that finding is removed.
void diagnose_catch_up(const std::vector<const node_report*>& nodes, std::vector<finding>& findings);

}  // namespace quorate::cli
