// SPDX-License-Identifier: BSD-3-Clause
// Joins the nodes' figures about actors and programs into those of the whole cluster.
#pragma once

#include "runtime/cli/doctor/cluster_survey.hpp"

#include <chrono>

namespace quorate::cli {

/// Returns the first node's GET /actors/status with each group of the cluster once, and with `silent_nodes`.
/// \pre `reports` is not empty
[[nodiscard]] nlohmann::json joined_actor_status(const std::vector<node_report>& reports);
/// The same for GET /programs. Its queries come from all nodes, and name theirs.
[[nodiscard]] nlohmann::json joined_programs(const std::vector<node_report>& reports);

/// Returns the nodes of the cluster that have not reported.
[[nodiscard]] std::vector<std::string> silent_nodes(const std::vector<node_report>& reports);

/// Returns the numbers of stopped runs, overdue tasks, dead letters, suspensions and late consumers. A consumer counts
/// once, in however many shards it is later than `lag_max`.
[[nodiscard]] nlohmann::json count_troubles(const std::vector<node_report>& reports,
                                            std::chrono::milliseconds lag_max);

}  // namespace quorate::cli
