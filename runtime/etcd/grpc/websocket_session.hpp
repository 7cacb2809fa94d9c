// SPDX-License-Identifier: BSD-3-Clause
// One call of the JSON gateway over a WebSocket (RFC 6455).
#pragma once

#include "runtime/etcd/grpc/grpc_session.hpp"
#include "runtime/ports/http/http_parser.hpp"

namespace quorate {

/// Whether the request is a valid opening handshake that no other site's page has caused. \pre its header is complete
[[nodiscard]] bool is_websocket_upgrade(const http_parser& request);

/// Accepts that handshake and begins a call to `target`. Each message in either direction is one JSON object.
/// Returns null in a build without wslay.
[[nodiscard]] std::unique_ptr<grpc_session>
make_websocket_session(grpc_connection& connection, std::string_view target, const http_parser& request);

}  // namespace quorate
