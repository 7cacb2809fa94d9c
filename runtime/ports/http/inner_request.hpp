// SPDX-License-Identifier: BSD-3-Clause
// A request that a node sends to its own HTTP gateway, without a connection.
#pragma once

#include "runtime/ports/http/http_gateway.hpp"

#include <functional>
#include <optional>
#include <string>

namespace quorate {

/// See http_gateway::get.
struct inner_request {
  std::string target;
  principal who;
  std::function<void(http_gateway::response_maker)> done;
  std::optional<errc> keyspace_lookup = std::nullopt;  ///< see page_request
};

/// Authorizes and serves the request like one of a client. Call it on the loop's thread.
void serve_inner_request(http_loop& loop, inner_request request);

}  // namespace quorate
