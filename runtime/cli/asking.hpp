// SPDX-License-Identifier: BSD-3-Clause
// What all verbs of the command line share: how they ask, and how they print.
#pragma once

#include "runtime/cli/requests/cluster_requests.hpp"

#include <string>
#include <vector>

namespace quorate::cli {

void print(const std::string& text);
[[nodiscard]] bool on_terminal();
/// On a terminal a line of its own.
void print_value(const std::string& bytes);
/// Columns that stand under one another on a terminal, and between tabulators elsewhere; the first row is their heads.
/// Control characters are escaped.
void print_table(const std::vector<std::vector<std::string>>& rows);

/// A value of the command line; "-": all of standard input.
[[nodiscard]] std::string read_value(const std::string& given);
/// Parses the value of the argument `name` as a node would. Throws std::invalid_argument, with the position of the fault.
[[nodiscard]] nlohmann::json parse_argument(const std::string& name, std::string_view bytes);
/// The page of a key.
[[nodiscard]] std::string kv(const std::string& key);

}  // namespace quorate::cli
