// SPDX-License-Identifier: BSD-3-Clause
// A server for gRPC, its JSON gateway and plain GET requests on one port.
#pragma once

#include "actors/errors.hpp"
#include "runtime/base/sockets/listening_socket.hpp"
#include "runtime/etcd/grpc/grpc_method.hpp"
#include "runtime/etcd/grpc/grpc_options.hpp"
#include "runtime/etcd/grpc/grpc_timer.hpp"

#include <thread>

namespace quorate {

class grpc_loop;

struct grpc_stats {
  std::uint64_t connections = 0;  ///< open now
  std::uint64_t calls = 0;        ///< open now, or still held by a service
  std::uint64_t input_bytes = 0;  ///< buffered now
  std::uint64_t output_bytes = 0;
  std::uint64_t received_bytes = 0;  ///< since the start
  std::uint64_t sent_bytes = 0;
  std::uint64_t refused = 0;  ///< connections and calls refused at a limit
};

/// A socket on which the server accepts connections.
struct grpc_listener {
  listening_socket socket;
  stream_factory streams = plain_streams;
  bool serves_methods = true;  ///< false: only the endpoints, for probes and metrics
};

/// Callbacks on the server's thread. Each is optional.
struct grpc_hooks {
  /// Runs after each turn's input, timers and posted functions, and before its output is written: the place
  /// to submit the turn's requests as one batch.
  std::function<void()> on_turn_end = {};
  /// `stop` was called. Calls with a stream are cancelled with UNAVAILABLE when this returns.
  std::function<void()> on_drain = {};
  /// A call to a method has ended, by `finish` or by cancellation. For metrics.
  std::function<void(const grpc_call& call, grpc_code code)> on_call_end = {};
  /// The header of a call to a method or endpoint has arrived. At once or later, the hook calls `admit` or
  /// finishes the call; its body is held back until then. Without the hook, every call is trusted.
  std::function<void(const grpc_call_ptr& call)> on_call_begin = {};
  /// Returns the user whom a new connection's certificate proves, an empty name if clients need no credentials,
  /// and otherwise nothing. `identity` is empty without a certificate. Without the hook, none are needed.
  std::function<std::optional<std::string>(const std::string& identity)> user_of_connection = {};
};

/// Serves a table of methods on one thread of its own. It knows no particular service.
/// A connection that begins with the HTTP/2 preface speaks HTTP/2; any other speaks HTTP/1.1.
class grpc_server {
public:
  using clock = std::chrono::steady_clock;

  /// Throws std::system_error if no file descriptor is left.
  explicit grpc_server(grpc_options options);
  /// Stops the server.
  ~grpc_server();
  grpc_server(const grpc_server&) = delete;
  grpc_server& operator=(const grpc_server&) = delete;

  // Before `start`.

  void add(grpc_method method);
  void add(grpc_endpoint endpoint);
  void set_hooks(grpc_hooks hooks);

  /// Begins to serve. If `wrapper` is set, the server's thread calls it with the event loop, for example to
  /// catch exceptions. \pre called at most once
  [[nodiscard]] status start(listening_socket socket,
                             std::function<void(const std::function<void()>& loop)> wrapper = {});
  /// The same on several sockets, without `grpc_options::streams`. `port` is that of the first.
  [[nodiscard]] status start_on(std::vector<grpc_listener> listeners,
                                std::function<void(const std::function<void()>& loop)> wrapper = {});
  /// Sends GOAWAY, completes unary calls within `drain_timeout`, cancels the rest and joins the thread. No
  /// handler runs afterwards. Not from the server's thread. Does nothing the second time.
  void stop();

  // From any thread.

  /// Runs `action` on the server's thread in a later turn, in the order of posting. Dropped after `stop`.
  void post(std::function<void()> action);
  /// \pre started
  [[nodiscard]] std::uint16_t port() const;
  /// As of the end of the last turn.
  [[nodiscard]] grpc_stats stats() const;

  // On the server's thread, or before `start`.

  /// Runs `action` once after `delay`, with a resolution of one millisecond.
  grpc_timer after(clock::duration delay, std::function<void()> action);
  /// The time at which this turn began.
  [[nodiscard]] clock::time_point now() const;
  [[nodiscard]] bool draining() const;
  [[nodiscard]] const grpc_options& options() const;

private:
  std::unique_ptr<grpc_loop> loop_;
  std::thread thread_;
};

}  // namespace quorate
