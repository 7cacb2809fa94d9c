// SPDX-License-Identifier: BSD-3-Clause
// The remedies that a fenced node names.
// Internal header: it may change in any release.
#pragma once

#include <string>
#include <string_view>

namespace quorate {

/// Whether a fence (history_guard.hpp) says that the node's data directory was rolled back.
[[nodiscard]] bool is_fence_of_old_copy(std::string_view fence);

/// Returns the first sentence of `fence`, which is its cause, and the remedy for that cause. Earlier releases have saved
/// remedies that can destroy the only copy of a shard. An empty fence stays empty.
[[nodiscard]] std::string with_fence_remedy(std::string_view fence);

}  // namespace quorate
