// SPDX-License-Identifier: BSD-3-Clause
// The rules of `quorate doctor` for pools and singletons.
#pragma once

#include "runtime/cli/doctor/diagnosis.hpp"

namespace quorate::cli {

/// After so many failed calls in a row, routers avoid a node.
inline constexpr int failed_calls_min = 5;

/// Sends GET /pools to one node whose metrics name a pool, and no request if there is none.
[[nodiscard]] std::vector<finding> diagnose_pools(common settings, const std::vector<node_report>& reports);

}  // namespace quorate::cli
