// SPDX-License-Identifier: BSD-3-Clause
// The JSON forms of a workflow's runs and tasks.
// Internal header: it may change in any release.
#pragma once

#include "runtime/framework/effects/workflow_requests.hpp"

namespace quorate::pages {

/// Returns the status with a name such as "stopped".
[[nodiscard]] std::optional<workflow_wire::Status> run_status_named(std::string_view name);

/// Appends an object with the run's state, and its input and steps if the report has them.
void append_run(std::string& out, const workflow_wire::Report& report);
/// Appends an object with the status, and the result or the reason.
void append_run_end(std::string& out, const workflow_wire::Ended& ended);

/// Returns the text by which a worker names this task. It is no credential: the worker's rights are checked.
[[nodiscard]] std::string task_token(const effect_wire::Event& event);
/// Returns an event with only `from` and `task`, or nothing if the token is malformed.
[[nodiscard]] std::optional<effect_wire::Event> parse_task_token(std::string_view token);

}  // namespace quorate::pages
