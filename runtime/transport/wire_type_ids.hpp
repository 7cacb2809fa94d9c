// SPDX-License-Identifier: BSD-3-Clause
// Translates between the CAF type IDs of this process and those on connections between nodes.
#pragma once

#include "runtime/transport/frame.hpp"

#include <caf/byte_buffer.hpp>
#include <caf/type_id.hpp>

#include <span>

namespace quorate {

/// The wire protocol numbers Quorate's messages from caf::first_custom_type_id, which in a process is where the
/// program's own types are. This exchanges that range with the one at first_internal_type_id, and returns any other
/// ID as it is. It is its own inverse, so it serves both directions.
[[nodiscard]] caf::type_id_t exchanged_type_id(caf::type_id_t id);

/// Exchanges the type IDs at the start of a frame's payload, in place. Other frames than messages, and messages
/// that `judge` refuses before it reads their types, stay as they are. `payload` may be a prefix.
/// Only a message's own list of types is translated, so no message may contain a caf::message or a type ID.
void exchange_type_ids(const frame_head& head, std::span<caf::byte> payload);

}  // namespace quorate
