// SPDX-License-Identifier: BSD-3-Clause
// Serializes a role's message and reads it back.
#pragma once

#include "actors/role.hpp"
#include "tests/harness/core/check.hpp"

namespace quorate::testing {

/// Returns `message` as `receiver` would get it from another process. Fails the check "serialization" if that does not
/// work. A role without a spawner, which cannot run in a process, gets the message itself.
[[nodiscard]] box wire_copy(const box& message, const any_role& receiver, verdict& result);

}  // namespace quorate::testing
