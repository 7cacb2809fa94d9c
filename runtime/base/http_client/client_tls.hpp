// SPDX-License-Identifier: BSD-3-Clause
// TLS for connections to HTTP servers, which are verified by host name.
#pragma once

#include "runtime/base/http_client/settings.hpp"
#include "runtime/base/sockets/byte_stream.hpp"

#include <memory>
#include <string>

struct ssl_ctx_st;

namespace quorate::http_client {

/// The rejection if the server does not speak TLS.
inline constexpr std::string_view plain_http_server =
    "the server speaks plain HTTP, not TLS: use an http:// endpoint, or connect without a CA";

/// A TLS connection that can explain its failure.
class explained_stream : public byte_stream {
public:
  /// The cause and remedy if either side has rejected the handshake; otherwise empty.
  [[nodiscard]] virtual std::string rejection() const = 0;
};

/// Loaded CAs and an optional client certificate. Thread-safe.
class client_tls {
public:
  /// Uses `ca`, `certificate`, `key` and `crl`; without `ca`, the system's CAs are trusted.
  /// Throws std::invalid_argument with the name of a file that cannot be used.
  explicit client_tls(credentials files);

  /// Sends `host` as the server name (SNI) and verifies the certificate against it. Reads drive the
  /// handshake.
  /// \pre this object outlives the stream
  [[nodiscard]] std::unique_ptr<explained_stream> open(int descriptor, const std::string& host) const;

private:
  credentials files_;
  std::unique_ptr<ssl_ctx_st, void (*)(ssl_ctx_st*)> context_;
};

}  // namespace quorate::http_client
