// SPDX-License-Identifier: BSD-3-Clause
// The client edge that speaks HTTP/1.1.
#pragma once

#include "runtime/base/sockets/listening_socket.hpp"
#include "runtime/messages/traffic_counts.hpp"
#include "runtime/ports/http/http_options.hpp"

#include <memory>
#include <thread>

namespace quorate {

class http_loop;

/// Serves the pages of runtime/ports/http/http_routes.hpp on one address, on one thread of its own.
/// Invariant: requests of one connection are answered in their order, each once.
class http_gateway {
public:
  /// `address` is host:port, with an IP address or a name; port 0 means any that is free.
  http_gateway(std::string address, http_options options, edge_backend backend);
  /// Stops.
  ~http_gateway();
  http_gateway(const http_gateway&) = delete;
  http_gateway& operator=(const http_gateway&) = delete;

  /// Takes the port, so that nobody else gets it; whoever connects waits. Fails with errc::bad_config where the address
  /// is none, else as listening_socket does. \pre called at most once.
  [[nodiscard]] status bind();
  /// Has a socket already, which listens.
  [[nodiscard]] status bind(listening_socket socket);
  /// Begins to serve. Binds, where that has not been done. \pre called at most once.
  [[nodiscard]] status start();
  /// The same, but the gateway's thread calls `wrapper` with its event loop, for example to catch exceptions. If the loop
  /// throws, nothing more is served.
  [[nodiscard]] status start(std::function<void(const std::function<void()>& loop)> wrapper);

  /// Takes no more connections, answers what is in flight within drain_timeout, closes. Not from the
  /// gateway's own thread. What is answered later is dropped.
  void stop();

  /// The backend's answers, in any order, from any thread, until the gateway is destroyed. One that nobody
  /// waits for any more is dropped.
  void answer(std::vector<client_reply> replies);

  /// Parts of event streams, from any thread.
  void feed(std::vector<feed_part> parts);

  /// Converts a response, which may take long if it is large.
  using response_maker = std::function<http_answer()>;
  /// Serves a GET of a built-in endpoint, which must not be a stream, without a connection and with the rights of `who`.
  /// From any thread. Calls `done` on the gateway's thread, unless that stops first.
  void get(std::string target, principal who, std::function<void(response_maker)> done);

  /// The port that was bound. \pre started.
  [[nodiscard]] std::uint16_t port() const;
  /// From any thread.
  [[nodiscard]] http_stats figures() const;
  /// From the backend's functions only.
  [[nodiscard]] http_traffic traffic() const;

private:
  std::string address_;
  std::unique_ptr<http_loop> loop_;
  bool bound_ = false;
  std::thread thread_;
};

}  // namespace quorate
