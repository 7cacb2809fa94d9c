// SPDX-License-Identifier: BSD-3-Clause
// An administrator's erasure of an entity or a run, or of all with a prefix.
#pragma once

#include "runtime/framework/effects/erasure_table.hpp"
#include "runtime/framework/host/command_effects.hpp"

namespace quorate {

/// Keeps the IDs of the signals that the call's run has had, and returns their number. \pre its entity is not cleared yet
std::size_t keep_signal_ids(const handler_call& call, const effect_wire::Address& owner,
                            erasure_table& marks);

/// Applies ERASE_KEYS. The response is a Repaired that counts the entities. A prefix may take several commands, so repeat it while
/// that has `next`. A run that has not ended makes the command fail without a change.
[[nodiscard]] machine_answer erase_keys(const effect_wire::Repair& request, machine_state& rows,
                                        const group_location& at, std::uint64_t time_ms, log_index index);

}  // namespace quorate
