// SPDX-License-Identifier: BSD-3-Clause
// The options by which the workflow commands select runs.
#pragma once

#include "runtime/cli/command.hpp"

#include <string>
#include <utility>
#include <vector>

namespace quorate::cli {

void add_run_filter(command& to);

/// Returns the parameters of the options that are given. Throws std::invalid_argument.
[[nodiscard]] std::vector<std::pair<std::string, std::string>> run_filter_of(const invocation& args);

}  // namespace quorate::cli
