// SPDX-License-Identifier: BSD-3-Clause
// The process from which a node's probes are forked.
#pragma once

#include "runtime/framework/replicated/actor_definition.hpp"

namespace quorate {

/// The helper has this variable, and its node's socket under this descriptor.
inline constexpr const char* probe_helper_variable = "QUORATE_PROBE_HELPER";
inline constexpr int probe_helper_descriptor = 3;
/// What a probe may allocate.
inline constexpr std::size_t probe_memory_bytes_max = std::size_t{512} << 20;

/// Whether a node has started this process as its helper.
[[nodiscard]] bool is_probe_helper();

/// Forks a probe for each socket that the node sends, and ends with the node. It opens no file or port of the node's. `build` is
/// this process's `build_id`, and `actors` has the messages of all actors and pools.
/// \pre the program's machines are registered
[[noreturn]] void run_probe_helper(std::uint64_t build, std::span<const replicated_actor> actors);

}  // namespace quorate
