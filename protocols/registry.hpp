// SPDX-License-Identifier: BSD-3-Clause
// The protocols that a cluster spec can name.
#pragma once

#include "protocols/contract.hpp"

#include <span>
#include <string_view>

namespace quorate {

[[nodiscard]] std::span<const protocol> all_protocols();
/// Registers a protocol and its messages. Call it at the start of `main`; docs/internals/plugins.md lists the errors.
[[nodiscard]] status add_protocol(protocol own);

/// Null where no protocol has this name.
[[nodiscard]] const protocol* find_protocol(std::string_view name);

/// Makes the messages of all protocols known to CAF; before the actor system starts.
void register_protocol_messages();
/// Those of this one, registered or not. Not for several threads; repeating it is harmless.
void register_messages_of(const protocol& p);

}  // namespace quorate
