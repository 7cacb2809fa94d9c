// SPDX-License-Identifier: BSD-3-Clause
// Fetches the lists of workflows, and of their runs and queues.
#pragma once

#include "runtime/cli/requests/cluster_requests.hpp"

namespace quorate::cli {

inline constexpr std::uint64_t runs_per_page_max = 1'000;

[[nodiscard]] nlohmann::json fetch_workflows(const common& settings);
/// Returns the words that name the workflow and the keyspace of `settings` on a command line.
[[nodiscard]] std::string workflow_arguments(const common& settings, const std::string& workflow);

/// Returns up to `limit` entries from the pages of GET /workflows/NAME/LIST, in the keyspace of `settings`.
[[nodiscard]] std::vector<nlohmann::json>
fetch_workflow_list(const common& settings, const std::string& workflow, const std::string& list,
                    std::vector<std::pair<std::string, std::string>> filter, std::uint64_t limit);
/// The same for the list "runs".
[[nodiscard]] std::vector<nlohmann::json> fetch_runs(const common& settings, const std::string& workflow,
                                                     std::vector<std::pair<std::string, std::string>> filter,
                                                     std::uint64_t limit = UINT64_MAX);

/// Returns the keyspaces in which an entry of GET /workflows can have runs; an empty name means none.
/// `listing` is GET /keyspaces.
[[nodiscard]] std::vector<std::string> keyspaces_of_workflow(const nlohmann::json& workflow,
                                                             const nlohmann::json& listing);

/// Returns the entries of all pages of GET /workflows/NAME/queues, in the keyspace of `settings`.
[[nodiscard]] std::vector<nlohmann::json> fetch_queues(const common& settings, const std::string& workflow);
/// `queue` is such an entry.
[[nodiscard]] bool is_queue_paused(const nlohmann::json& queue);

}  // namespace quorate::cli
