// SPDX-License-Identifier: BSD-3-Clause
// The limits for JSON that users give.
#pragma once

#include <cstddef>

namespace quorate::limits {

inline constexpr std::size_t json_depth_max = 64;       ///< arrays and objects within one another in a value
inline constexpr std::size_t json_values_max = 32'768;  ///< scalars, arrays and objects in one body

}  // namespace quorate::limits
