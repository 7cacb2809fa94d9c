// SPDX-License-Identifier: BSD-3-Clause
// Asks before a keyspace loses data.
#pragma once

#include <string>

namespace quorate::cli {

/// Returns whether the next line of standard input is the keyspace's name. Prompts on a terminal.
[[nodiscard]] bool user_confirms(const std::string& keyspace);

}  // namespace quorate::cli
