// SPDX-License-Identifier: BSD-3-Clause
// Moves the tasks that were published as events, below feature level 10, into their queues.
#pragma once

#include "runtime/framework/host/command_effects.hpp"

namespace quorate {

/// Does a bounded part of it for these workflows, which are in the order of their rows. It first sends each retained task to its run,
/// which offers it if it is still open. It then has each run with a task offer those whose events are gone, and last erases the
/// consumers that took only tasks.
/// Invariant: Head::task_adoption only moves forward, in the command that posts the letters. A split hands it to each child.
void adopt_earlier_tasks(machine_state& rows, effect_tables& tables, const group_location& at,
                         std::span<const std::string> workflows);

}  // namespace quorate
