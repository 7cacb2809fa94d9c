// SPDX-License-Identifier: BSD-3-Clause
// What a probe does with a request.
#pragma once

#include "actors/call_prober.hpp"
#include "actors/crash_notes.hpp"
#include "actors/state_machine.hpp"

namespace quorate {

/// Returns a machine that takes the same commands and queries as that of the group.
[[nodiscard]] std::unique_ptr<state_machine> make_probed_machine(const machine_factory& make,
                                                                 const probed_machine& of_group);

/// Executes any request but a conversion, and discards its results. `entered` gets each call of a handler before it runs. Returns
/// false after an exception that would end a node.
[[nodiscard]] bool execute_probe(const probe_request& request, state_machine& machine,
                                 const std::function<void(const guarded_call&)>& entered);

}  // namespace quorate
