// SPDX-License-Identifier: BSD-3-Clause
// A query that every shard understands, whichever machine it runs.
#pragma once

#include <string_view>

namespace quorate {

/// As the body of a read of a whole shard, it needs `backup` and returns the number of batches that the
/// replica has applied (8 bytes, little-endian). After a linearizable one, a state at that position has every
/// acknowledged write.
inline constexpr std::string_view position_query = "\xff\x01quorate.position";

}  // namespace quorate
