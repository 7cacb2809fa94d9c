// SPDX-License-Identifier: BSD-3-Clause
// Which shards a cut may leave out.
#pragma once

#include <cstdint>

namespace quorate::cuts {

enum class omissions : std::uint8_t {
  none,
  unused,      ///< shards that are being dropped, or have never served because their restore is unfinished
  unavailable  ///< also any other shard that does not serve, which is a gap in the backup
};

}  // namespace quorate::cuts
