// SPDX-License-Identifier: BSD-3-Clause
// The start of a node from a config file.
// Internal header: it may change in any release.
#pragma once

#include "runtime/server/start_mode.hpp"

namespace quorate {

/// The node asks its peers over HTTP whether it is to bootstrap, join or restore; see members/start_decision.hpp.
[[nodiscard]] std::unique_ptr<start_mode> native_start();

/// False for a node with a single address in --join. It is about to follow another, so a recovery must not wait for it.
[[nodiscard]] bool may_run_own_history(const running_node_setup& setup);

}  // namespace quorate
