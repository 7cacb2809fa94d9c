// SPDX-License-Identifier: BSD-3-Clause
// A group's replicated part in consistent cuts.
#pragma once

#include "actors/command.hpp"
#include "runtime/shards/cuts.pb.h"
#include "runtime/shards/shard_map.hpp"

namespace quorate::cuts {

inline constexpr std::uint32_t level = 6;

/// Whether a held group skips commands of this kind.
[[nodiscard]] constexpr bool is_paused(command_kind kind) {
  return kind == command_kind::machine || kind == command_kind::node || kind == command_kind::access ||
         kind == command_kind::shard_map;
}

/// A digest of the map's groups, and of whether they are being dropped or restored.
[[nodiscard]] std::uint64_t layout_of(const shard_map& map);

/// Executes a command of the batch at `index`.
/// Invariants: an ID is held at most once. It is SEALED only if it has been held without a break, and the first step that
/// ends a hold decides that for good.
void execute(State& state, const Command& command, log_index index);

/// Whether the batch that has brought the group to `next` has begun a hold.
[[nodiscard]] inline bool is_held_from(const State& state, log_index next) {
  return state.phase() == State::HELD && state.next() == next.value;
}

}  // namespace quorate::cuts
