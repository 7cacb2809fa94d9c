// SPDX-License-Identifier: BSD-3-Clause
// What the harness knows of each protocol beside its contract, by the protocol's name.
#pragma once

#include "tests/harness/core/check.hpp"

#include <string_view>
#include <vector>

namespace quorate::testing {

/// The commands that this message hands to another member, which both may order then; nothing where it is no
/// such message of any protocol.
[[nodiscard]] std::vector<command_id> commands_handed_on(const box& message);

/// The checks of a protocol's own roles, by its name; none for those that have none.
[[nodiscard]] std::vector<check_factory> checks_of(std::string_view protocol, std::size_t members);
/// The same for members whose IDs are not 1, 2, …. \pre the IDs are at most 64
[[nodiscard]] std::vector<check_factory> checks_of_members(std::string_view protocol,
                                                           const std::vector<node_id>& members);

}  // namespace quorate::testing
