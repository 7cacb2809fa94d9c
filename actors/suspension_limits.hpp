// SPDX-License-Identifier: BSD-3-Clause
// After how many crashing keys a message type is suspended in a whole group.
#pragma once

#include <cstddef>

namespace quorate {

/// With this many suspended keys, clients can no longer send the message type to any key.
inline constexpr std::size_t suspended_keys_for_clients = 3;
/// With this many, its timers and messages fail too. Until then, each further key may restart the nodes once more.
inline constexpr std::size_t suspended_keys_for_all = 10;

}  // namespace quorate
