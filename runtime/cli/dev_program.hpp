// SPDX-License-Identifier: BSD-3-Clause
// quorate dev --program: runs a user's program, and rolls each new build of it out.
#pragma once

#include "runtime/cli/command.hpp"

namespace quorate::cli {

/// Returns an exit code if the cluster cannot be started. Otherwise it runs until Ctrl-C, and then throws `cancelled`.
[[nodiscard]] int run_dev_program(const invocation& args);

}  // namespace quorate::cli
