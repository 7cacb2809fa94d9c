// SPDX-License-Identifier: BSD-3-Clause
// The event loop behind a gRPC server.
#pragma once

#include "runtime/etcd/grpc/grpc_connection.hpp"
#include "runtime/etcd/grpc/grpc_server.hpp"
#include "runtime/etcd/grpc/json_converter.hpp"
#include "runtime/etcd/grpc/read_pacer.hpp"
#include "runtime/etcd/grpc/room_queue.hpp"

#include <array>
#include <mutex>

namespace quorate {

/// Each turn reads the sockets, runs posted functions, timers and the calls' events, calls `on_turn_end`, and
/// then writes once to each connection that has output. Only `post` and `stats` are thread-safe.
class grpc_loop {
public:
  using clock = std::chrono::steady_clock;

  explicit grpc_loop(grpc_options options);
  ~grpc_loop();
  grpc_loop(const grpc_loop&) = delete;
  grpc_loop& operator=(const grpc_loop&) = delete;

  // For the server.

  [[nodiscard]] grpc_routes& routes() { return routes_; }
  [[nodiscard]] grpc_hooks& hooks() { return hooks_; }
  [[nodiscard]] status listen(listening_socket socket) {
    return listen_on({std::move(socket), options_.streams});
  }
  [[nodiscard]] status listen_on(grpc_listener listener);
  [[nodiscard]] std::uint16_t port() const { return port_; }
  /// Returns after `drain`, once the connections are closed.
  void run();
  void drain();
  /// Closes everything and destroys all pending functions without running them. \pre `run` is not running
  void release();
  void post(std::function<void()> action);
  [[nodiscard]] grpc_stats stats() const;
  grpc_timer after(clock::duration delay, std::function<void()> action);

  // For connections and calls.

  [[nodiscard]] const grpc_options& options() const { return options_; }
  [[nodiscard]] const grpc_routes& routes() const { return routes_; }
  [[nodiscard]] clock::time_point now() const { return now_; }
  [[nodiscard]] bool draining() const { return drain_until_.has_value(); }
  [[nodiscard]] socket_poll& sockets() { return sockets_; }
  [[nodiscard]] buffer_pool& input_pool() { return input_pool_; }
  [[nodiscard]] buffer_pool& output_pool() { return output_pool_; }
  /// The room of large requests, from their first bytes until they have been served.
  [[nodiscard]] buffer_pool& request_pool() { return request_pool_; }
  [[nodiscard]] room_queue& request_queue() { return request_queue_; }
  [[nodiscard]] room_queue& response_queue() { return response_queue_; }
  [[nodiscard]] connection_roster& roster() { return roster_; }
  [[nodiscard]] fair_share& call_shares() { return call_shares_; }
  [[nodiscard]] read_pacer& pacer() { return pacer_; }
  [[nodiscard]] json_converter& converter() { return *converter_; }
  /// All connections share these, so an idle one holds no buffer.
  [[nodiscard]] std::span<char> read_buffer() { return read_buffer_; }
  [[nodiscard]] std::string& write_buffer() { return write_buffer_; }
  void schedule_read(grpc_connection& connection) { to_read_.push_back(&connection); }
  void schedule_flush(grpc_connection& connection) { to_flush_.push_back(&connection); }
  void schedule_events(std::shared_ptr<grpc_exchange> call) { events_.push_back(std::move(call)); }
  /// Requests a check of all connections soon after `time`.
  void check_at(clock::time_point time) { next_check_ = std::min(next_check_, time); }
  void retire(grpc_connection& connection) { closed_.push_back(&connection); }
  void count_received(std::size_t bytes) { counts_.received_bytes += bytes; }
  void count_sent(std::size_t bytes) { counts_.sent_bytes += bytes; }
  void count_refusal() { ++counts_.refused; }

private:
  struct open_listener {
    int socket;
    stream_factory streams;
    bool serves_methods;
  };

  void turn();
  [[nodiscard]] std::chrono::milliseconds prepare_wait();
  /// Returns whether any connection was ready.
  bool serve_sockets(std::chrono::milliseconds timeout);
  void accept_connections();
  /// Returns a listener with a waiting connection, or null. They take turns.
  [[nodiscard]] const open_listener* next_ready_listener();
  void watch_listeners(bool watched);
  void close_listeners();
  void add_connection(int socket, const open_listener& from);
  void pause_accepting();
  /// Accepts connections and reads the anonymous ones, as far as the pacer allows.
  void serve_newcomers();
  void close_stalled_connection();
  void run_posted();
  void run_timers();
  void run_events();
  void check_connections();
  void flush_connections();
  void shed_connections(const buffer_pool& pool, buffer_account& (grpc_connection::*account)());
  void close_connections();
  void destroy_closed();
  [[nodiscard]] bool drained() const;
  void warn(const std::string& line);

  const grpc_options options_;
  grpc_routes routes_;
  grpc_hooks hooks_;
  socket_poll sockets_;
  std::vector<open_listener> listeners_;
  std::size_t last_listener_ = 0;
  bool accept_due_ = false;  ///< connections wait, and the listeners are not watched meanwhile
  int wakeup_ = -1;          ///< an eventfd
  std::uint16_t port_ = 0;
  clock::time_point now_ = clock::now();
  std::optional<clock::time_point> drain_until_;

  buffer_pool input_pool_;
  buffer_pool output_pool_;
  buffer_pool request_pool_;
  room_queue request_queue_;
  room_queue response_queue_;
  connection_roster roster_;
  fair_share call_shares_;
  read_pacer pacer_;
  std::array<char, 64 * 1024> read_buffer_{};
  std::string write_buffer_;
  const std::shared_ptr<std::atomic<std::size_t>> calls_ = std::make_shared<std::atomic<std::size_t>>(0);
  const std::shared_ptr<std::atomic<std::size_t>> abandoned_bytes_ =
      std::make_shared<std::atomic<std::size_t>>(0);
  std::unordered_map<const grpc_connection*, std::unique_ptr<grpc_connection>> connections_;
  std::uint64_t last_connection_ = 0;
  std::vector<grpc_connection*> to_read_;
  std::vector<grpc_connection*> to_flush_;
  std::vector<grpc_connection*> closed_;
  std::vector<std::shared_ptr<grpc_exchange>> events_;

  const std::shared_ptr<grpc_timer_queue> timers_ = std::make_shared<grpc_timer_queue>();
  std::uint64_t last_timer_ = 0;
  clock::time_point next_check_ = clock::time_point::max();
  clock::time_point earliest_check_{};
  clock::time_point next_warning_{};
  grpc_stats counts_;
  std::vector<std::function<void()>> running_;  ///< posted functions of this turn

  mutable std::mutex mutex_;  ///< guards the following
  std::vector<std::function<void()>> posted_;
  bool sleeping_ = false;  ///< the next `post` must wake the thread
  bool released_ = false;
  grpc_stats published_;

  std::unique_ptr<json_converter> converter_;
};

}  // namespace quorate
