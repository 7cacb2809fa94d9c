// SPDX-License-Identifier: BSD-3-Clause
// What the command line `quorate` can do.
#pragma once

#include "runtime/cli/requests/exit_code.hpp"

namespace quorate::cli {

/// Reads the command line, asks the cluster, prints the answer. \returns an exit_code
[[nodiscard]] int run(int argc, char** argv);

}  // namespace quorate::cli
