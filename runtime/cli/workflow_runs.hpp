// SPDX-License-Identifier: BSD-3-Clause
// What the commands for workflows and their queues share.
#pragma once

#include "runtime/cli/command.hpp"
#include "runtime/cli/requests/workflow_lists.hpp"

#include <nlohmann/json.hpp>

namespace quorate::cli {

/// Without --keyspace, it selects that of the workflow's class. The next request reports an unknown workflow.
[[nodiscard]] common workflow_settings(const invocation& args);
/// `what.target` follows /workflows/NAME.
reply ask_workflow(const invocation& args, const common& settings, request what);
/// An empty key is valid, but `parameters` would leave it out.
[[nodiscard]] std::string run_query(const std::string& key,
                                    std::vector<std::pair<std::string, std::string>> more = {});
/// Returns a field as a cell of a table, which is "-" if the field is empty.
[[nodiscard]] std::string text_or_dash(const nlohmann::json& object, const std::string& name);
/// Adds start, signal, result and the reports of tasks to `quorate workflow`.
void add_workflow_message_commands(command& group);

}  // namespace quorate::cli
