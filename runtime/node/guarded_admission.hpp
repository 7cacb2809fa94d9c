// SPDX-License-Identifier: BSD-3-Clause
// Guards the user code that decides whether a full disk admits a command.
#pragma once

#include "actors/state_machine.hpp"
#include "runtime/replica/program_settings.hpp"

namespace quorate {

/// Returns a factory of the same machines for the roles that admit commands. A command whose `frees_space` crashes frees none; see
/// query_guard. `name` is the machine's.
[[nodiscard]] machine_factory with_guarded_admission(machine_factory make, std::string name,
                                                     const program_settings& program);

}  // namespace quorate
