// SPDX-License-Identifier: BSD-3-Clause
// Parses a command line with CLI11.
#pragma once

#include "runtime/cli/command.hpp"

#include <optional>

namespace quorate::cli {

/// Returns nothing if it has printed the help or `version`. Throws std::invalid_argument.
[[nodiscard]] std::optional<invocation> parse_command_line(const command& root, const std::string& version,
                                                           const std::vector<std::string>& words);

/// Prints the help of a subcommand such as {"lease", "grant"}. Throws std::invalid_argument if there is none.
void print_help(const command& root, const std::vector<std::string>& names);

}  // namespace quorate::cli
