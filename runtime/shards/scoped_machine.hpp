// SPDX-License-Identifier: BSD-3-Clause
// Runs a state machine as one shard of a keyspace.
#pragma once

#include "actors/state_machine.hpp"

#include <memory>

namespace quorate {

/// Returns a machine whose commands and queries start with a scope (`with_scope`). It removes the scope and
/// passes the request to `inner` if the request's `needs` lie within it, and otherwise responds with
/// cross_shard. Commands of the kind `node` carry no scope. All other functions and all optional hooks are
/// those of `inner`.
[[nodiscard]] std::unique_ptr<state_machine> make_scoped_machine(std::unique_ptr<state_machine> inner,
                                                                 std::uint32_t shard, std::uint32_t shards);

}  // namespace quorate
