// SPDX-License-Identifier: BSD-3-Clause
// quorate user sync: makes a group of users match a list.
#pragma once

#include "runtime/cli/command.hpp"

namespace quorate::cli {

/// `present` is the array of all users. Returns the exit code.
[[nodiscard]] int sync_users(const invocation& args, const nlohmann::json& present);

}  // namespace quorate::cli
