// SPDX-License-Identifier: BSD-3-Clause
// Brings the workflows of a group to feature level 10, in the background.
#pragma once

#include "runtime/framework/host/command_effects.hpp"

namespace quorate {

/// Call it once, when the group reaches that level. Ticks then continue the upgrade.
void begin_workflow_upgrade(machine_state& rows);

/// Adopts some tasks, unless many letters wait, and indexes some runs. \pre is_upgrading_workflows
void continue_workflow_upgrade(machine_state& rows, const group_location& at, std::uint64_t time_ms,
                               std::uint32_t node);

}  // namespace quorate
