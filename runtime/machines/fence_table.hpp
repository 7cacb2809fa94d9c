// SPDX-License-Identifier: BSD-3-Clause
// The highest fencing tokens that a group has seen in the commands of singletons and virtual actors.
#pragma once

#include "actors/command_headers.hpp"
#include "actors/state_machine.hpp"

namespace quorate {

/// Returns the response to a command that its fence refuses. Otherwise it stores the tokens.
///
/// Each lease has a row, which refuses all instances of an earlier holder. An instance that was replaced under one lease is refused
/// by a table of 65,536 slots, so that the rows do not grow with the keys.
[[nodiscard]] std::optional<machine_answer> pass_fence(const fence_header& fence, const principal_view& who,
                                                       machine_state& state);

/// Erases all tokens. After a restore they may be those of another cluster, and would lock the instances out.
void forget_fences(machine_state& state);

}  // namespace quorate
