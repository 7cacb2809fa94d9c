// SPDX-License-Identifier: BSD-3-Clause
// Requests a change of members, protocol or feature level, and waits for its result.
#pragma once

#include "runtime/cli/command.hpp"

#include <string>

namespace quorate::cli {

/// Prepares a request that may be repeated, and that a node answers with 202 if it takes long.
[[nodiscard]] request resumable_change(const invocation& args, request change);

/// Returns the JSON of the completed change. Takes --expect, --force and --wait from `args`. Throws `refused`
/// if the change has failed, and `unanswered` if it continues after --wait or its result is unknown.
[[nodiscard]] std::string reconfigure(const invocation& args, request change);

}  // namespace quorate::cli
