// SPDX-License-Identifier: BSD-3-Clause
// A small gRPC client for tests and benchmarks.
#pragma once

#include "runtime/etcd/grpc/grpc_status.hpp"

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::testing {

struct grpc_target {
  std::string host = "127.0.0.1";  ///< an IP address
  std::uint16_t port = 0;
  /// PEM files. TLS is used if `ca` is set; the server's chain is verified, its name is not.
  std::string ca = {};
  std::string certificate = {};
  std::string key = {};
  /// Sent with every call, such as {"token", …} or {"grpc-timeout", "5S"}.
  std::vector<std::pair<std::string, std::string>> metadata = {};
};

/// The end of a call. The views are valid until the callback returns.
struct grpc_result {
  grpc_code code = grpc_code::ok;  ///< `unavailable` if the connection failed
  std::string_view error;          ///< grpc-message, still percent-encoded
  std::string_view response;       ///< of a unary call
};

/// Runs many calls at once over several connections, on the thread that calls `poll`. Messages are serialized
/// Protobuf. Callbacks run only inside `poll`, and may begin new calls.
class grpc_client {
public:
  using done_handler = std::function<void(const grpc_result&)>;
  using message_handler = std::function<void(std::string_view message)>;
  struct stream_id {
    std::size_t connection = 0;
    std::int32_t stream = 0;
    std::uint64_t generation = 0;
  };

  grpc_client();
  /// Closes all connections without running callbacks.
  ~grpc_client();
  grpc_client(const grpc_client&) = delete;
  grpc_client& operator=(const grpc_client&) = delete;

  /// Adds a connection and returns its number, counted from 0. It connects with its first call, and again
  /// with the first call after a failure. Throws std::runtime_error if the address or a TLS file is invalid.
  std::size_t connect(const grpc_target& target);

  /// Begins a unary call to a path such as "/etcdserverpb.KV/Put".
  void call(std::size_t connection, std::string_view path, std::string_view request, done_handler done);
  /// Begins a call with streams in both directions.
  stream_id open(std::size_t connection, std::string_view path, message_handler on_message,
                 done_handler done);
  /// These do nothing once the call has ended.
  void send(stream_id stream, std::string_view message);
  void half_close(stream_id stream);
  void cancel(stream_id stream);
  /// Closes the connection. Its calls fail in the next `poll`.
  void disconnect(std::size_t connection);

  /// Writes what is queued, waits at most `timeout` for input, and runs the callbacks.
  void poll(std::chrono::milliseconds timeout);
  /// Calls that have begun and not ended.
  [[nodiscard]] std::size_t in_flight() const;

private:
  class connection;
  struct state;
  std::unique_ptr<state> state_;
};

}  // namespace quorate::testing
