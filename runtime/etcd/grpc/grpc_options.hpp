// SPDX-License-Identifier: BSD-3-Clause
// The settings and limits of a gRPC server.
#pragma once

#include "runtime/base/sockets/byte_stream.hpp"

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

namespace quorate {

struct grpc_options {
  stream_factory streams = plain_streams;  ///< wraps accepted connections, for example in TLS
  /// Receives problems that an operator should know about. Optional.
  std::function<void(const std::string& line)> warn = {};

  /// At the limit, an unauthenticated connection gives way to a new one. If there is none, that is refused.
  std::size_t connections_max = 4096;
  std::size_t streams_max = INT32_MAX;  ///< open calls on one connection
  /// Calls that are open, or cancelled but still held by a service. One connection may have four times
  /// `streams_max` of them. Beyond the limit, only connections with few calls may begin more.
  std::size_t calls_max = 262'144;
  std::size_t header_bytes_max = 16 * 1024;
  std::size_t message_bytes_max = 2 << 20;  ///< of a request; a larger one gets RESOURCE_EXHAUSTED
  /// Of a response before its conversion to JSON, which needs the whole message in memory.
  std::size_t json_response_bytes_max = 64 << 20;

  /// Buffered input of one connection and of all. Large requests share half of each and wait for it.
  /// A client that goes on sending is refused. Beyond twice the total, the connection with the most is closed.
  std::size_t connection_input_bytes_max = 64 << 20;
  std::size_t input_bytes_max = 256 << 20;
  std::size_t call_output_bytes_max = 256 * 1024;  ///< a call with this much unsent is not `writable`
  /// The same for unsent output; see `grpc_call::has_room`.
  std::size_t connection_output_bytes_max = 64 << 20;
  std::size_t output_bytes_max = 256 << 20;

  /// From accepting a connection until TLS is established and the protocol is known.
  std::chrono::milliseconds handshake_timeout{10'000};
  std::chrono::milliseconds header_timeout{10'000};  ///< for the header of a request
  std::chrono::milliseconds drain_timeout{3'000};    ///< on stop, for unary calls in flight

  /// For the body of a request, or one message of a stream. An authenticated connection gets a further second
  /// for every 16 KiB that it sends meanwhile, up to twelve times this in all.
  std::chrono::milliseconds body_timeout{10'000};
  /// An unauthenticated connection is closed after this time without a new call.
  std::chrono::milliseconds idle_timeout{60'000};
  /// When a call has waited this long for room, a connection that has read next to nothing meanwhile is closed.
  std::chrono::milliseconds stall_timeout{5'000};
  /// The memory of all unauthenticated connections, with their calls and buffers.
  std::size_t anonymous_bytes_max = 12 << 20;

  /// The server stands in for one that is starting, so a request without a route gets UNAVAILABLE.
  bool is_stand_in = false;
  /// The web pages that may POST to the JSON gateway, unless Sec-Fetch-Site marks the request as cross-site.
  std::vector<std::string> allowed_origins = {};
  /// Whether the JSON gateway serves a request with this Host header. Optional; see host_filter.
  std::function<bool(std::string_view host)> allows_host = {};
};

}  // namespace quorate
