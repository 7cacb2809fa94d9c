// SPDX-License-Identifier: BSD-3-Clause
// The HTTP protocol of one connection to a gRPC server.
#pragma once

#include <memory>
#include <string>
#include <string_view>

namespace quorate {

class grpc_connection;
class grpc_exchange;

/// Turns a connection's bytes into calls, and their responses into bytes. It does no I/O.
class grpc_session {
public:
  virtual ~grpc_session() = default;

  virtual void receive(std::string_view bytes) = 0;
  [[nodiscard]] virtual bool wants_input() const = 0;
  /// Whether it can now process input that it had to put aside. `receive` then needs no new bytes.
  [[nodiscard]] virtual bool can_resume() const { return false; }

  /// The call has new output, has ended, or accepts input again.
  virtual void call_changed(grpc_exchange& call) = 0;
  /// Appends what is due, and stops soon after `out` has reached `bytes_max`. With 0 it only takes note of changes.
  virtual void produce(std::string& out, std::size_t bytes_max) = 0;
  /// An estimate of the memory of queued output that belongs to no call.
  [[nodiscard]] virtual std::size_t queued_bytes() const { return 0; }
  /// An estimate of all its memory, except for the calls and the bytes that it counts in an account.
  [[nodiscard]] virtual std::size_t memory_bytes() const { return 0; }

  /// Tells the client to begin no more calls.
  virtual void drain() = 0;
  /// Whether the connection should be closed once the produced bytes are written.
  [[nodiscard]] virtual bool finished() const = 0;
};

/// The connection outlives the session.
[[nodiscard]] std::unique_ptr<grpc_session> make_http1_session(grpc_connection& connection);
[[nodiscard]] std::unique_ptr<grpc_session> make_http2_session(grpc_connection& connection);

}  // namespace quorate
