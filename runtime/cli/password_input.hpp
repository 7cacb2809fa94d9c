// SPDX-License-Identifier: BSD-3-Clause
// Reads passwords. They are never arguments, because other users can see a command line.
#pragma once

#include <string>

namespace quorate::cli {

/// Returns the first line of `file`, where "-" is standard input. Without a file, it prompts twice if
/// standard input is a terminal, and otherwise reads one line from it. Throws std::invalid_argument or
/// std::runtime_error.
[[nodiscard]] std::string read_new_password(const std::string& file);

}  // namespace quorate::cli
