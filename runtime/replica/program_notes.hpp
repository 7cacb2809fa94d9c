// SPDX-License-Identifier: BSD-3-Clause
// The log's lines about a group's programs.
#pragma once

#include "actors/outbox.hpp"
#include "runtime/messages/program_messages.hpp"

namespace quorate {

/// Logs new suspensions, disputes and crashes of members, a new program of the group, and the start and end of differing programs.
void note_program_changes(const wire::ProgramState& before, const wire::ProgramState& after, effects& o);

}  // namespace quorate
