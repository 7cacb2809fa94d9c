// SPDX-License-Identifier: BSD-3-Clause
// Gets hold of the peer handshake actor of a node.
#pragma once

#include "runtime/transport/guard.hpp"

#include <variant>

namespace quorate {

/// Connects, blocking for some seconds at most; a name is looked up anew. The failure is one sentence: nobody listens there, or
/// not for nodes.
[[nodiscard]] std::variant<caf::strong_actor_ptr, failure>
dial_peer(caf::actor_system& system, transport_guard& guard, const std::string& host, std::uint16_t port,
          const stream_factory& streams = {});

}  // namespace quorate
