// SPDX-License-Identifier: BSD-3-Clause
// Adds the runs that were stored below `run_search_level` to the index; see run_index.hpp.
#pragma once

#include "runtime/framework/host/command_effects.hpp"

namespace quorate {

/// Indexes the next few hundred runs of these workflows, which are in the order of their rows, and clears Head::run_indexing after the
/// last. A run that changes meanwhile indexes itself, so it does not matter whether the search has passed it.
void index_earlier_runs(machine_state& rows, effect_wire::Head& head, const group_location& at,
                        std::span<const std::string> workflows);

}  // namespace quorate
