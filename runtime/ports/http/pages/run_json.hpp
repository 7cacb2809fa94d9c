// SPDX-License-Identifier: BSD-3-Clause
// The JSON forms of a workflow's runs and tasks.
#pragma once

#include "runtime/framework/effects/workflow_requests.hpp"

namespace quorate::pages {

/// Returns the status with a name such as "stopped".
[[nodiscard]] std::optional<workflow_wire::Status> run_status_named(std::string_view name);

/// Appends a comma and a field, or nothing for void. A value whose type this program does not know becomes the field NAME_base64.
void append_stored_value(std::string& out, std::string_view name, const std::string& type,
                         std::string_view bytes);
/// Appends an object with the run's state, and its input and steps if the report has them.
void append_run(std::string& out, std::string_view workflow, const workflow_wire::Report& report);
void append_run_counts(std::string& out, const workflow_wire::Listing& counted);
/// Appends an object with the status, and the result or the reason.
void append_run_end(std::string& out, const workflow_wire::Ended& ended);

}  // namespace quorate::pages
