// SPDX-License-Identifier: BSD-3-Clause
// What a shard waits for: as a value for programs, and in the words of its status.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace quorate {

enum class shard_wait : std::uint8_t {
  nothing,
  progress,         ///< a step that finishes by itself
  repair,           ///< only a stopped or quarantined replica
  operator_action,  ///< a node to be started or added, disk space, or a recovery
  replica_node,     ///< one more node, because the shard has too few replicas
};

/// The values of the field "waits_for".
inline constexpr std::array<std::string_view, 5> shard_wait_names{"nothing", "progress", "repair", "operator",
                                                                  "replica_node"};

[[nodiscard]] constexpr std::string_view to_string(shard_wait wait) {
  return shard_wait_names[static_cast<std::size_t>(wait)];
}

/// A name from a later release counts as progress.
[[nodiscard]] inline shard_wait shard_wait_named(std::string_view name) {
  const auto found = std::ranges::find(shard_wait_names, name);
  return found == shard_wait_names.end() ? shard_wait::progress
                                         : static_cast<shard_wait>(found - shard_wait_names.begin());
}

[[nodiscard]] constexpr bool needs_operator(shard_wait wait) {
  return wait == shard_wait::operator_action || wait == shard_wait::replica_node;
}

/// The only thing that a shard waits for and that comes without an operator.
inline constexpr std::string_view awaited_plan = "a plan";
inline constexpr std::string_view awaited_node = "a node that can take one";
inline constexpr std::string_view replica_fault_words = "the replica on";
inline constexpr std::string_view restoring_words = "being restored";

[[nodiscard]] inline std::string waiting_for(std::string_view what) {
  return std::string{"waiting for "}.append(what);
}

}  // namespace quorate
