// SPDX-License-Identifier: BSD-3-Clause
// The connection under the gRPC test client.
#pragma once

#include "runtime/base/sockets/ip_address.hpp"

#include <memory>
#include <string>
#include <string_view>

struct ssl_ctx_st;
struct ssl_st;

namespace quorate::testing {

/// A non-blocking TCP connection with a queue for its output. Unlike `tls_stream`, its TLS offers h2 and accepts
/// any certificate of the CA, so that it also reaches etcd.
class dialled_socket {
public:
  /// PEM files. Without `ca` there is no TLS, and without `certificate` none is presented.
  struct credentials {
    std::string ca;
    std::string certificate;
    std::string key;
  };

  /// Throws std::runtime_error if `host` is not an IP address or a file cannot be used.
  dialled_socket(const std::string& host, std::uint16_t port, const credentials& tls);
  ~dialled_socket();
  dialled_socket(const dialled_socket&) = delete;
  dialled_socket& operator=(const dialled_socket&) = delete;

  /// `open`, `flush` and `read` return false if the connection is lost.
  [[nodiscard]] bool open();
  void close();
  void queue(std::string_view bytes) { (ssl_ != nullptr ? unencrypted_ : output_).append(bytes); }
  [[nodiscard]] bool flush();
  /// Replaces `bytes` with what has arrived.
  [[nodiscard]] bool read(std::string& bytes);

  /// -1 while it is closed.
  [[nodiscard]] int descriptor() const { return socket_; }
  [[nodiscard]] bool has_output() const { return !output_.empty(); }

private:
  socket_address address_;
  std::shared_ptr<ssl_ctx_st> context_;
  ssl_st* ssl_ = nullptr;
  int socket_ = -1;
  std::string unencrypted_;
  std::string output_;
};

}  // namespace quorate::testing
