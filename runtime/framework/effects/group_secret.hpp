// SPDX-License-Identifier: BSD-3-Clause
// The secret from which the handlers of a group draw their random numbers.
#pragma once

#include "actors/prng.hpp"
#include "runtime/framework/effects/effect_tables.hpp"

namespace quorate {

inline constexpr std::size_t group_secret_bytes = 32;

/// Stores the secret, unless the group has one. A replica proposes one ahead of its first commands for actors.
void keep_group_secret(machine_state& rows, const std::string& secret);

/// Returns the generator for one purpose. It reveals nothing about the others. \pre the group has a secret
[[nodiscard]] prng secret_generator(const store_view& rows, std::string_view purpose);

}  // namespace quorate
