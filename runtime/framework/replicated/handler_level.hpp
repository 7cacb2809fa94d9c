// SPDX-License-Identifier: BSD-3-Clause
// The feature level under which a handler runs.
#pragma once

#include "runtime/framework/replicated/actor_definition.hpp"

namespace quorate {

/// From this level on, a field that a value or a message lacks keeps its member's default.
inline constexpr std::uint32_t field_defaults_level = 9;

/// A query changes nothing, so it has the behaviour of the highest level.
[[nodiscard]] inline std::uint32_t level_of(const handler_call& call) {
  return call.writable != nullptr ? call.writable->level() : UINT32_MAX;
}

[[nodiscard]] inline bool allows_missing_fields(const handler_call& call) {
  return level_of(call) >= field_defaults_level;
}

}  // namespace quorate
