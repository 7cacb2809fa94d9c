// SPDX-License-Identifier: BSD-3-Clause
// One client's connection to a gRPC server.
#pragma once

#include "runtime/base/sockets/byte_stream.hpp"
#include "runtime/base/sockets/socket_poll.hpp"
#include "runtime/etcd/grpc/buffer_account.hpp"
#include "runtime/etcd/grpc/grpc_exchange.hpp"
#include "runtime/etcd/grpc/grpc_session.hpp"
#include "runtime/ports/gateway/connection_roster.hpp"

namespace quorate {

class grpc_loop;

/// Moves bytes between a socket and the session of the protocol that the client speaks, and owns the
/// client's calls. The loop destroys it at the end of the turn in which it closes.
/// It is anonymous until a certificate or a call shows credentials, or none turn out to be needed. An anonymous
/// connection is read in small pieces at the pace of `read_pacer`, and its memory counts in the roster.
class grpc_connection {
public:
  using clock = std::chrono::steady_clock;

  /// Takes over a non-blocking socket. Without `streams`, those of the loop's options apply.
  grpc_connection(grpc_loop& loop, int socket, std::shared_ptr<grpc_peer> peer,
                  const stream_factory& streams = {});
  ~grpc_connection();
  grpc_connection(const grpc_connection&) = delete;
  grpc_connection& operator=(const grpc_connection&) = delete;

  // For the loop.

  /// Returns false if the system cannot watch another socket.
  [[nodiscard]] bool start();
  void on_ready(const socket_poll::event& event);
  void read();
  /// Reads now, or joins the pacer's queue.
  void read_soon();
  /// For the pacer. Returns the processor time of the read.
  clock::duration read_paced();
  /// Writes what the turn has produced.
  void flush();
  /// Enforces deadlines and certificate revocation, and asks for the next check.
  void check();
  void drain();
  /// Cancels all calls and closes the socket.
  void close();
  /// Whether everything has been written, and the connection only waits for the client to close.
  [[nodiscard]] bool lingering() const { return lingering_; }

  // For sessions and calls.

  [[nodiscard]] grpc_loop& loop() const { return loop_; }
  [[nodiscard]] const std::shared_ptr<grpc_peer>& peer() const { return peer_; }
  [[nodiscard]] buffer_account& input_account() { return input_account_; }
  [[nodiscard]] buffer_account& output_account() { return output_account_; }
  [[nodiscard]] buffer_account& request_account() { return request_account_; }
  /// Empty unless a user has authenticated.
  [[nodiscard]] const std::string& user() const { return user_; }
  /// Whether its memory counts against `anonymous_bytes_max`. Once false, it stays false.
  [[nodiscard]] bool is_anonymous() const { return anonymous_; }
  [[nodiscard]] std::uint64_t received_bytes() const { return received_bytes_; }
  /// Whose turn it is when the connections take turns: its user's, its own, or that of all anonymous ones.
  [[nodiscard]] std::string client_name() const;
  /// The client has shown credentials. Returns false if that user has too many connections.
  [[nodiscard]] bool prove(std::string_view user);
  /// A call without credentials begins. Returns false if the connection holds too much for it.
  [[nodiscard]] bool begin_anonymous_call();
  /// A call was refused at its header.
  void note_refusal() { seat_.mark_anonymous(); }
  [[nodiscard]] grpc_exchange& add_call(grpc_exchange::carrier kind);
  [[nodiscard]] const std::vector<std::shared_ptr<grpc_exchange>>& calls() const { return calls_; }
  /// Cancels the call unless it has ended. It may be destroyed.
  void remove_call(grpc_exchange& call);
  void call_changed(grpc_exchange& call);
  /// Requests a `check` soon after `time`.
  void check_at(clock::time_point time);
  /// Closes the connection after `timeout`, unless `keep_open` is called first.
  void close_after(clock::duration timeout);
  void keep_open() { closes_at_ = clock::time_point::max(); }

private:
  void receive(std::string_view bytes);
  /// Removes what the socket takes from the front of `bytes`. Returns whether that was all.
  [[nodiscard]] bool write(std::string_view& bytes);
  void linger();
  void remove_all_calls();
  void schedule_flush();
  void begin_session(http_version version);
  /// Tells the roster what an anonymous connection holds.
  void count_memory();
  void watch_socket();
  void close_if_idle();
  [[nodiscard]] bool wants_input() const {
    return lingering_ || !session_ || (!full_ && session_->wants_input());
  }

  grpc_loop& loop_;
  int socket_;  ///< -1 once it is closed
  std::unique_ptr<byte_stream> stream_;
  std::shared_ptr<grpc_peer> peer_;
  buffer_account input_account_;
  buffer_account output_account_;
  buffer_account request_account_;
  connection_roster::seat seat_;
  const clock::time_point opened_;
  const bool encrypted_;
  std::string user_;         ///< the first that has authenticated
  std::string first_bytes_;  ///< until they tell the protocol
  std::unique_ptr<grpc_session> session_;
  std::vector<std::shared_ptr<grpc_exchange>> calls_;

  std::string unwritten_;  ///< produced, but not taken by the socket
  std::size_t output_share_ = 0;
  clock::time_point closes_at_ = clock::time_point::max();
  clock::time_point next_check_ = clock::time_point::max();
  clock::time_point idle_at_ = clock::time_point::max();      ///< until it is proven
  clock::time_point expelled_at_ = clock::time_point::max();  ///< after it was told that it is idle
  clock::duration paced_time_{};
  std::uint64_t received_bytes_ = 0;
  bool anonymous_ = true;
  bool full_ = false;    ///< it is anonymous, and holds too much to be read
  bool queued_ = false;  ///< in the pacer
  bool watches_reads_ = true;
  bool watches_writes_ = false;
  bool socket_full_ = false;
  bool stream_holds_input_ = false;  ///< TLS has buffered input, which the socket does not report
  bool flush_scheduled_ = false;
  bool lingering_ = false;
};

}  // namespace quorate
