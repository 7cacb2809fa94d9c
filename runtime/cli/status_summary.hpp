// SPDX-License-Identifier: BSD-3-Clause
// The sentences that `quorate status` adds on a terminal.
#pragma once

#include "runtime/cli/asking.hpp"
#include "runtime/cli/requests/keyspace_info.hpp"

namespace quorate::cli {

/// Probes `node`, and returns lines about its readiness, the voters and any keyspaces with unavailable shards.
/// `view` is its response to GET /cluster.
[[nodiscard]] std::string health_summary(endpoints node, const nlohmann::json& view,
                                         const std::vector<keyspace_info>& keyspaces);

/// Returns a paragraph that says why `safe_to_stop` is false, or an empty string if it is not.
[[nodiscard]] std::string safe_to_stop_explanation(const nlohmann::json& view);

}  // namespace quorate::cli
