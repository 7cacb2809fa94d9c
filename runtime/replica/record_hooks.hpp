// SPDX-License-Identifier: BSD-3-Clause
// Calls the hooks by which a state machine follows the changes of its group's epoch record.
#pragma once

#include "actors/messages.pb.h"
#include "runtime/replica/command_runner.hpp"

namespace quorate {

/// Enables the program features that all members have. Stops a node that lacks one, which may be an observer
/// or a member that went back to an older program.
void enable_common_features(const state_machine& machine, const wire::Epoch& record, machine_state& state);

/// Has the machine prepare or cancel `split`, the step that follows the one in `record`, after the batch's earlier
/// `commands`. `body` is the wire::Change that asks for it. If the machine refuses or throws, that is entered in `split`.
void run_split_hooks(const state_machine& machine, batch_runner& runner,
                     std::span<const command_view> commands, const wire::Epoch& record, std::string_view body,
                     wire::Split& split);

}  // namespace quorate
