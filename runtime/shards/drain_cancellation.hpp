// SPDX-License-Identifier: BSD-3-Clause
// Ends the drain of a node, so that it stays in the cluster.
#pragma once

#include "runtime/shards/map_editor.hpp"

namespace quorate {

/// The feature level from which a drain can be cancelled.
inline constexpr std::uint32_t drain_cancellation_level = 6;

/// The error of a removal whose drain has been cancelled.
[[nodiscard]] failure removal_cancelled(const std::string& node);

/// Executes the command. Nodes that are not draining are ignored, but one that has left the cluster is an error.
[[nodiscard]] status cancel_drains(map_editor& editor, const shards::Command::Undrain& command);

/// Refuses the serialized wire::Change that turns `before` into `after` if it completes a drain that has been cancelled.
/// The log thus decides between a cancellation and the removal that races with it.
[[nodiscard]] status check_drain_stands(const shard_map& map, std::string_view change,
                                        const wire::Epoch& before, const wire::Epoch& after);

}  // namespace quorate
