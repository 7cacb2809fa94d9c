// SPDX-License-Identifier: BSD-3-Clause
// The rules of `quorate doctor` for damaged journals.
#pragma once

#include "runtime/cli/doctor/diagnosis.hpp"

namespace quorate::cli {

/// Adds a problem for each node whose journal is damaged, and a warning for each that has repaired it since its start.
void diagnose_journals(const std::vector<node_report>& reports, std::vector<finding>& findings);

}  // namespace quorate::cli
