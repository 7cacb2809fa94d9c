// SPDX-License-Identifier: BSD-3-Clause
// The rules of `quorate doctor` for nodes that receive a snapshot.
// Internal header: it may change in any release.
#pragma once

#include "runtime/cli/diagnosis.hpp"

namespace quorate::cli {

/// Adds a finding for each snapshot that these nodes receive. A node that has dropped its state for one reports a quarantine
/// without having diverged, so that finding is removed.
void diagnose_catch_up(const std::vector<const node_report*>& nodes, std::vector<finding>& findings);

}  // namespace quorate::cli
