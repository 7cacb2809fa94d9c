// SPDX-License-Identifier: BSD-3-Clause
// The request of a node that is not yet a peer, and its response, on the peer port.
#pragma once

#include "actors/errors.hpp"
#include "runtime/base/sockets/byte_stream.hpp"

#include <chrono>
#include <optional>
#include <string>
#include <variant>

namespace quorate {

/// An HTTP request without headers. It takes the place of the dialler's handshake, and a connection carries only one.
struct join_request {
  std::string method;
  std::string target;
  std::string body = {};
  // Set by the receiver:
  std::string principal = {};  ///< see byte_stream
  std::string address = {};    ///< the sender's IP address
};

struct join_response {
  unsigned status = 0;  ///< as in HTTP
  std::string body;
};

/// Called on the event loop, so it must not block. It may call `respond` once, from any thread, while the node exists.
using join_handler = std::function<void(join_request request, std::function<void(join_response)> respond)>;

/// Returns nothing if the payload is malformed or does not have the checksum `sum`.
[[nodiscard]] std::optional<join_request> read_join_request(std::string_view payload, std::uint64_t sum);
[[nodiscard]] std::string join_response_frame(const join_response& response);

/// Sends `request` to the peer port at `address`, "host:port", and blocks for the response. Errors: io_failed.
[[nodiscard]] std::variant<join_response, failure> ask_peer_port(const std::string& address,
                                                                 const stream_factory& streams,
                                                                 const join_request& request,
                                                                 std::chrono::milliseconds timeout);

}  // namespace quorate
