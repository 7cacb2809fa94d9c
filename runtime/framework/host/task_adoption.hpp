// SPDX-License-Identifier: BSD-3-Clause
// Moves the tasks that were published as events, below feature level 10, into their queues.
#pragma once

#include "runtime/framework/host/command_effects.hpp"

namespace quorate {

/// Call it once, when the group reaches `task_queues_level`. Ticks then continue the adoption.
void begin_task_adoption(machine_state& rows);

/// Does a bounded part of it, unless many letters wait. It first sends each retained task to its run, which offers it if it is still
/// open. It then has each run with a task offer those whose events are gone, and last erases the consumers that took only tasks.
/// Invariant: Head::task_adoption only moves forward, in the command that posts the letters. A split hands it to each child.
void continue_task_adoption(machine_state& rows, const group_location& at, std::uint64_t time_ms,
                            std::uint32_t node);

}  // namespace quorate
