// SPDX-License-Identifier: BSD-3-Clause
// The causes and remedies that a fenced node names.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace quorate {

/// A saved fence is this text, the cause and the remedy.
inline constexpr std::string_view fence_opening = "this node has stopped serving because ";

enum class fence_kind : std::uint8_t {
  none,
  old_copy,    ///< the data directory was rolled back
  superseded,  ///< the cluster was recovered without the node
  overruled,   ///< the node's history was begun beside another, which serves
};

[[nodiscard]] fence_kind kind_of_fence(std::string_view fence);

/// These return a cause with its remedy. `peer` is a node of the other history.
[[nodiscard]] std::string superseded_by(const std::string& peer, std::uint64_t index);
[[nodiscard]] std::string overruled_by(const std::string& peer);

/// Returns the first sentence of `fence`, which is its cause, and the remedy for that cause. Earlier releases have saved
/// remedies that can destroy the only copy of a shard. An empty fence stays empty.
[[nodiscard]] std::string with_fence_remedy(std::string_view fence);

}  // namespace quorate
