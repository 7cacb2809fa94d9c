// SPDX-License-Identifier: BSD-3-Clause
// Identifies this build.
#pragma once

#include <string_view>

namespace quorate {

/// Equal to the version in CMakeLists.txt.
inline constexpr std::string_view version = "0.7.0";

/// The abbreviated commit that this program was built from, or "unknown".
[[nodiscard]] std::string_view build_commit();

}  // namespace quorate
