// SPDX-License-Identifier: BSD-3-Clause
// quorate member trim: removes the numbered nodes beyond a count, before an orchestrator stops them.
#pragma once

#include "runtime/cli/command.hpp"

namespace quorate::cli {

/// Returns the exit code. Needs no majority if there is nothing to remove.
int run_member_trim(const invocation& args);

}  // namespace quorate::cli
