// SPDX-License-Identifier: BSD-3-Clause
// Lists the runs of workflows, for `quorate workflow` and `quorate doctor`.
#pragma once

#include "runtime/cli/command.hpp"
#include "runtime/cli/diagnosis.hpp"

namespace quorate::cli {

[[nodiscard]] nlohmann::json fetch_workflows(const common& settings);
/// Without --keyspace, it selects that of the workflow's class. The next request reports an unknown workflow.
[[nodiscard]] common workflow_settings(const invocation& args);
/// `what.target` follows /workflows/NAME.
reply ask_workflow(const invocation& args, const common& settings, request what);
/// An empty key is valid, but `parameters` would leave it out.
[[nodiscard]] std::string run_query(const std::string& key,
                                    std::vector<std::pair<std::string, std::string>> more = {});
/// Returns the words that name the workflow and the keyspace of `settings` on a command line.
[[nodiscard]] std::string workflow_arguments(const common& settings, const std::string& workflow);
/// Returns a field as a cell of a table, which is "-" if the field is empty.
[[nodiscard]] std::string text_or_dash(const nlohmann::json& object, const std::string& name);
/// Adds start, signal, result and the reports of tasks to `quorate workflow`.
void add_workflow_message_commands(command& group);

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

/// Names the stopped runs, the full queues, and the tasks that have waited for `delay_max` and that no worker will get.
/// Sends no request if no node has actors.
[[nodiscard]] std::vector<finding> diagnose_workflows(common settings,
                                                      const std::vector<node_report>& reports,
                                                      std::chrono::milliseconds delay_max);

}  // namespace quorate::cli
