// SPDX-License-Identifier: BSD-3-Clause
// A blocking HTTP/1.1 client for one endpoint.
#pragma once

#include "runtime/base/http_client/address.hpp"
#include "runtime/base/http_client/client_tls.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <variant>

namespace quorate::http_client {

struct request {
  std::string method = "GET";
  std::string target = "/";  ///< path and query, already percent-encoded
  std::string body = {};
  std::map<std::string, std::string> fields =
      {};  ///< Content-Length is added, and Host unless "host" is given
};

struct response {
  unsigned status = 0;
  std::string body;
  std::map<std::string, std::string> fields;  ///< with lower-case names

  /// Returns an empty string if the header is missing.
  [[nodiscard]] std::string field(const std::string& name) const {
    const auto found = fields.find(name);
    return found == fields.end() ? std::string{} : found->second;
  }
};

/// Why there is no complete response.
struct error {
  enum class kind : std::uint8_t {
    network,
    timeout,
    tls,       ///< the settings or certificates are wrong, so a retry does not help
    protocol,  ///< the request or the response is not valid HTTP, or is too large
    cancelled
  };
  kind cause = kind::network;
  bool outcome_unknown = false;  ///< false: the server has certainly not received the request
  std::string message;           ///< does not name the endpoint
  bool is_absent = false;        ///< the name does not resolve, or the port is closed
  bool is_plain_http = false;    ///< the server does not speak TLS
};

using result = std::variant<response, error>;

struct limits {
  /// For name lookup, TCP and the TLS handshake together.
  std::chrono::milliseconds connect = std::chrono::seconds{5};
  /// For each wait in which no byte is sent or received.
  std::chrono::milliseconds inactivity = std::chrono::seconds{5};
  /// For the whole call.
  std::chrono::steady_clock::time_point deadline = std::chrono::steady_clock::time_point::max();
  /// For a body that is kept in memory.
  std::size_t body_bytes_max = std::size_t{256} << 20;
  /// The call ends as `cancelled` once this descriptor is readable.
  int cancel_descriptor = -1;
};

/// Receives the body of a 2xx response piece by piece. Other responses are returned whole. Both functions may
/// throw, which closes the connection.
struct body_sink {
  /// Optional. Called with the status and the headers; may change the limits for the body.
  std::function<void(const response&, limits&)> begin = {};
  /// Returns false to stop; the call then returns the response without an error.
  std::function<bool(std::string_view)> data = {};
};

/// Connects on the first request, keeps the connection for the next, and never repeats a request. It raises
/// no SIGPIPE and belongs to one thread at a time.
class connection {
public:
  /// Uses TLS if and only if `tls` is given; the caller interprets the address's scheme.
  explicit connection(address server, std::shared_ptr<const client_tls> tls = nullptr);
  /// Uses the caller's transport, such as a node's tls_context::streams, which verifies the server's identity
  /// instead of its host name.
  connection(address server, stream_factory streams);
  ~connection();
  connection(connection&&) noexcept;
  connection& operator=(connection&&) noexcept;

  [[nodiscard]] result send(const request& what, const limits& within = {}, const body_sink& sink = {});
  void close();

private:
  class channel;

  address server_;
  std::shared_ptr<const client_tls> tls_;
  stream_factory streams_ = plain_streams;
  std::unique_ptr<channel> channel_;
};

}  // namespace quorate::http_client
