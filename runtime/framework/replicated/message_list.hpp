// SPDX-License-Identifier: BSD-3-Clause
// The lists of types that QUORATE_MESSAGES and QUORATE_MESSAGE_BLOCK define.
#pragma once

namespace quorate::detail {

template <class... Messages>
struct message_list {};

/// Its `types` are a message_list.
template <int Number>
struct message_block;

inline constexpr int message_blocks_max = 16;

}  // namespace quorate::detail
