// SPDX-License-Identifier: BSD-3-Clause
// Has a shard erase the rows that a split has given to other shards.
#pragma once

#include "actors/state_machine.hpp"

#include <memory>

namespace quorate {

/// The ID of the clock that drives pruning. No service has it. Its `ms` counts the steps that this replica has executed since
/// its start.
inline constexpr service_id pruning_service = own_services_from - 1;

/// Whether this is the body of that clock's command.
[[nodiscard]] bool is_pruning_step(std::string_view body);

/// Returns a machine that has one more clock. It is `unfinished` while `inner` needs pruning, so the
/// timekeeper keeps ordering its command, which calls shard_aware::prune. All else is passed on to `inner`.
[[nodiscard]] std::unique_ptr<state_machine> make_pruning_machine(std::unique_ptr<state_machine> inner);

}  // namespace quorate
