// SPDX-License-Identifier: BSD-3-Clause
// The rules of `quorate doctor` for nodes that belong to different histories, and for data that was set aside.
#pragma once

#include "runtime/cli/doctor/diagnosis.hpp"

namespace quorate::cli {

/// Whether two responses to GET /cluster are known to come from different histories.
[[nodiscard]] bool histories_differ(const nlohmann::json& one, const nlohmann::json& other);

/// If there is more than one history, adds a finding for each: what it has, and how to keep it.
void diagnose_histories(const std::vector<node_report>& reports, std::vector<finding>& findings);

}  // namespace quorate::cli
