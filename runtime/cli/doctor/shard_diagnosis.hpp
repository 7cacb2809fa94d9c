// SPDX-License-Identifier: BSD-3-Clause
// The rules of `quorate doctor` for keyspaces.
#pragma once

#include "runtime/cli/doctor/diagnosis.hpp"

namespace quorate::cli {

/// Returns the findings about the keyspaces that `reference` reports. `nodes` are the reports of the nodes in
/// its cluster, and `all` also those that have failed or come from other nodes. Shards with the same problem
/// share one finding.
[[nodiscard]] std::vector<finding> diagnose_shards(const node_report& reference,
                                                   const std::vector<const node_report*>& nodes,
                                                   const std::vector<node_report>& all);

}  // namespace quorate::cli
