// SPDX-License-Identifier: BSD-3-Clause
// After how many crashes a message type is suspended as a whole.
#pragma once

#include <cstddef>

namespace quorate {

/// Once a message type has ended a node this often, clients can no longer send it to any key. A node with probes gets there only if
/// calls pass their probe and crash all the same. Where results are not confirmed, a group's suspended keys are counted instead.
inline constexpr std::size_t suspended_keys_for_clients = 3;
/// With this many, its timers and messages fail too.
inline constexpr std::size_t suspended_keys_for_all = 10;

}  // namespace quorate
