// SPDX-License-Identifier: BSD-3-Clause
// Shows and lists the runs of a workflow.
#pragma once

#include "runtime/framework/workflows/run_replay.hpp"

namespace quorate {

/// Describes a run without its journal and its result, so that it fits into the response to a command.
[[nodiscard]] workflow_wire::Report report_of(std::string_view key, workflow_wire::Run run,
                                              std::int64_t now_ms);

/// Removes what needs `read` for all keys.
void hide_steps(workflow_wire::Report& report);

[[nodiscard]] workflow_wire::Report show_stored_run(const workflow_definition& flow, const handler_call& call,
                                                    const workflow_wire::Show& wanted);

/// A page ends early once it has examined a few thousand runs. It has only Listing::index if it needs an index that is not complete.
[[nodiscard]] workflow_wire::Listing list_stored_runs(const workflow_definition& flow,
                                                      const handler_call& call,
                                                      const workflow_wire::List& wanted);

}  // namespace quorate
