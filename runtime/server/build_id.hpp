// SPDX-License-Identifier: BSD-3-Clause
// Identifies the code that a process runs.
#pragma once

#include <cstdint>

namespace quorate {

/// Covers the executable and the shared objects that were loaded at the first call. It leaves out the libraries that Quorate itself
/// needs and the preloaded ones, so that a patch of the operating system changes nothing.
[[nodiscard]] std::uint64_t build_id();

}  // namespace quorate
