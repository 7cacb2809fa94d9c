// SPDX-License-Identifier: BSD-3-Clause
// Chooses the groups that a subcommand of `quorate actor` covers.
#pragma once

#include "runtime/cli/command.hpp"

namespace quorate::cli {

/// The flag that names group 0.
[[nodiscard]] parameter outside_keyspaces_flag();

/// Returns the settings for the scope that the options name, or else for group 0 and for each keyspace that can have actors.
[[nodiscard]] std::vector<common> actor_scopes(const invocation& args);
/// The same for a command that deletes or changes entries. Throws std::invalid_argument if there are several.
[[nodiscard]] common named_actor_scope(const invocation& args);

}  // namespace quorate::cli
