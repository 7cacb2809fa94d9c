// SPDX-License-Identifier: BSD-3-Clause
// The event loop behind an HTTP gateway.
#pragma once

#include "runtime/base/sockets/listening_socket.hpp"
#include "runtime/base/sockets/socket_poll.hpp"
#include "runtime/messages/traffic_counts.hpp"
#include "runtime/ports/gateway/connection_roster.hpp"
#include "runtime/ports/gateway/request_channel.hpp"
#include "runtime/ports/gateway/side_worker.hpp"
#include "runtime/ports/http/beast.hpp"
#include "runtime/ports/http/event_stream.hpp"
#include "runtime/ports/http/http_access.hpp"
#include "runtime/ports/http/http_connection.hpp"
#include "runtime/ports/http/http_date.hpp"
#include "runtime/ports/http/http_guarded_routes.hpp"
#include "runtime/ports/http/http_options.hpp"
#include "runtime/ports/http/http_routes.hpp"

#include <array>
#include <atomic>
#include <deque>
#include <random>
#include <unordered_map>
#include <unordered_set>

namespace quorate {

/// Accepts connections, hands their requests to the port's `request_channel`, and passes event streams on to
/// them. Everything but `open`, `stop`, `answer`, `port` and `figures` is for the loop's
/// own thread.
class http_loop {
public:
  http_loop(http_options options, edge_backend backend);
  ~http_loop();
  http_loop(const http_loop&) = delete;
  http_loop& operator=(const http_loop&) = delete;

  [[nodiscard]] status open(const std::string& address);
  /// The same with a socket that listens already.
  [[nodiscard]] status listen(listening_socket socket);
  /// Returns when `stop` was called and everything is closed.
  void run() { io_.run(); }
  void stop();
  void answer(std::vector<client_reply> replies);
  void feed(std::vector<feed_part> parts);
  [[nodiscard]] std::uint16_t port() const { return port_; }
  [[nodiscard]] http_stats figures() const;
  /// On the loop's thread, from the backend's functions. `sample`: the longest gap begins anew.
  [[nodiscard]] http_traffic traffic(bool sample = false);

  // --- for connections ---
  [[nodiscard]] const http_options& options() const { return options_; }
  [[nodiscard]] bool draining() const { return channel_.stopping(); }
  [[nodiscard]] const edge_backend& backend() const { return backend_; }
  [[nodiscard]] request_channel& channel() { return channel_; }
  [[nodiscard]] const guarded_routes& routes() const { return routes_; }
  [[nodiscard]] connection_roster& roster() { return roster_; }
  [[nodiscard]] bool enforces_access() const;
  /// Resumes the connection before the loop waits again, once for all of its responses.
  void touch(std::shared_ptr<http_connection> connection);
  /// Authenticates the request of which `from` has the header, and calls its `on_screened`, perhaps at once.
  void screen(const std::shared_ptr<http_connection>& from, std::string_view method, std::string_view target,
              const request_fields& fields);
  /// Counts a request without valid credentials. Returns false if there are too many; the connection then
  /// takes no further request until the loop calls its `unpause`.
  [[nodiscard]] bool pace_anonymous(const std::shared_ptr<http_connection>& from);
  /// Evicts unauthenticated connections in a later turn, if they hold too much.
  void trim_later();
  /// Shared by all connections: what is in it belongs to the one that reads it until that returns.
  [[nodiscard]] auto& read_buffer() { return read_buffer_; }
  /// Where they wait for their sockets.
  [[nodiscard]] socket_poll& sockets() { return sockets_; }
  /// In a later turn, behind all that is ready now.
  template <class F>
  void later(F what) {
    asio::post(io_, std::move(what));
  }
  /// A request that waits until it is known who asks: then its connection is told to go on, or to refuse it.
  struct held_request {};
  using parsed_request = std::variant<http_call, http_answer, held_request>;
  /// What a request asks for, or the answer where that can be given at once. `certificate`: whom the connection's is for;
  /// `sure`: the node has caught up since the request arrived.
  [[nodiscard]] parsed_request parse(const std::shared_ptr<http_connection>& from, http_request request,
                                     std::string_view certificate, bool sure);
  void dispatch(std::shared_ptr<http_connection> from, std::uint64_t slot, http_call call);
  /// Calls `done` in a later turn: with errc::ok once the node's view of the keyspaces includes every change that is
  /// acknowledged by now, or with the reason why that is unknown. Returns the error instead if it cannot begin.
  [[nodiscard]] std::optional<errc> update_keyspaces(guarded_routes::update_keyspaces how,
                                                     std::function<void(errc)> done);
  /// Begins an event stream, or returns the answer where there cannot be one more.
  [[nodiscard]] std::optional<http_answer> open_stream(const std::shared_ptr<http_connection>& from,
                                                       std::uint64_t slot, http_call call);
  /// A request whose command was executed, and whose response comes from a stream.
  struct waiting {
    std::shared_ptr<http_connection> connection;
    std::uint64_t slot = 0;
    std::shared_ptr<stream_wait> wanted;
    http_connection::clock::time_point deadline = {};
  };
  void open_wait(waiting wait, const principal& who, std::string_view result);
  /// Returns `answer`, after recording it as the outcome of `begun` unless that is null.
  [[nodiscard]] http_answer audited(const std::shared_ptr<audit_entry>& begun, http_answer answer);
  void forget(const std::shared_ptr<http_connection>& connection) { connections_.erase(connection); }
  /// The page that the last request which was parsed is for; null: none.
  [[nodiscard]] const http_page* parsed_page() const { return parsed_page_; }
  /// And who has sent it: "user/alice".
  [[nodiscard]] const std::string& parsed_who() const { return parsed_who_; }
  void count_answer(const http_page* page, unsigned status, duration took) {
    auto& counts = answered_[page];
    ++counts.statuses[status];
    counts.took.add(took);
    // Whoever asks whether the node is well is told so, and not refused.
    if ((status >= 500 || status == 429) && (page == nullptr || page->kind != page_class::at_once))
      ++refused_answers_;
  }
  /// Of a request whose caller does not say whether it is traced: so many of them are, see http_options::trace_ratio.
  /// Adds the trace to an actor's command or a pool's call. Returns request_report::call.
  [[nodiscard]] std::string pass_trace_on(const trace_context& trace, client_request& request);
  [[nodiscard]] std::optional<trace_context> begin_trace() { return channel_.reporter().sample(); }
  /// Where the time of a request went that was slow, or is traced: its answer says which trace that is.
  void report(const http_page* page, request_report what, http_answer& answer);
  void count_received(std::size_t bytes) { received_bytes_ += bytes; }
  void count_sent(std::size_t bytes) { sent_bytes_ += bytes; }
  /// For the writes of one connection that are to be executed in order: see client_request.
  /// Whether the cluster had `chained_writes_level` when it was last looked at.
  [[nodiscard]] bool chains_writes();
  [[nodiscard]] std::uint64_t new_line() { return request_token(options_.edge, ++last_line_).value + 1; }
  void count_request() { requests_.fetch_add(1, std::memory_order_relaxed); }
  /// The Date of an answer that is sent now.
  [[nodiscard]] std::string_view date() const { return date_.text(); }

private:
  /// A client's event stream. Until the feed has said that there is one, its connection waits for an answer.
  struct streaming {
    std::weak_ptr<http_connection> connection;
    std::uint64_t slot = 0;
    std::shared_ptr<event_stream> opening;
    std::weak_ptr<event_stream> open;
    std::optional<std::uint32_t> shard = std::nullopt;  ///< of a stream in a keyspace
  };

  [[nodiscard]] port_thread thread_of_channel();
  [[nodiscard]] bool converts_aside(const http_request& request) const;
  void convert_aside(const std::shared_ptr<http_connection>& from, http_request request, bool sure);
  void do_beside(const std::shared_ptr<http_connection>& from, std::uint64_t slot, http_call call);
  /// Passes the call's reconfiguration to the node. \pre the backend has an `admin`
  void reconfigure(std::shared_ptr<http_connection> from, std::uint64_t slot, http_call call);

  /// Passes the call's change of a keyspace to the node. \pre the backend has an `admin`
  void administer(std::shared_ptr<http_connection> from, std::uint64_t slot, http_call call);
  void await_shard_map(std::uint64_t version, time_point deadline, std::function<void(errc)> done);

  void take_parts(std::vector<feed_part> parts);
  void pass_parts();
  void pass(feed_part part);
  void keep_streams_open(http_connection::clock::time_point now);
  void pass_to_wait(const feed_part& part);
  void end_wait(token id, http_answer response);
  void end_overdue_waits(http_connection::clock::time_point now);
  void wait_for_sockets();
  void serve_sockets();
  void accept();
  void take_connection(tcp::socket socket, bool full);
  void on_accepted(socket_error error, tcp::socket socket);
  void flush_channel();
  void resume_touched();
  void release_paused();
  void note_lag(http_connection::clock::time_point now);
  /// The time that counts for whoever guesses, sends too much, or waits.
  [[nodiscard]] static time_point now_here() {
    return std::chrono::duration_cast<time_point>(http_connection::clock::now().time_since_epoch());
  }
  void publish_counts();
  void tick();
  void drain();
  void finish_if_drained();

  http_options options_;
  edge_backend backend_;
  guarded_routes routes_;
  connection_roster roster_;
  std::array<char, 64 * 1024> read_buffer_;

  // One thread runs it: the hint spares locks that nobody needs. Posting from others stays safe.
  asio::io_context io_{1};
  tcp::acceptor acceptor_{io_};
  socket_poll
      sockets_;  ///< of all connections: one look per turn, and no call for each that goes on as before
  asio::posix::stream_descriptor any_socket_{io_};  ///< lies over it
  asio::steady_timer ticker_{io_};
  asio::steady_timer accept_again_{io_};
  asio::steady_timer channel_timer_{io_};
  asio::steady_timer pace_timer_{io_};
  std::uint16_t port_ = 0;

  std::unordered_set<std::shared_ptr<http_connection>> connections_;
  std::unordered_map<token, streaming> streams_;
  std::unordered_map<token, waiting> waits_;
  std::deque<feed_part> parts_;  ///< of event streams, that are still to be passed on
  std::vector<std::shared_ptr<http_connection>> touched_;
  bool flush_requested_ = false;
  bool trim_requested_ = false;
  /// The request that `parse` is about to get again, as another thread has resolved it.
  std::optional<std::pair<guarded_routes::resolution, principal>> converted_;
  time_point anonymous_until_{};  ///< when the requests without credentials so far are paid for
  std::deque<std::weak_ptr<http_connection>> paused_;
  std::uint64_t last_line_ = 0;
  http_date date_;
  http_connection::clock::time_point next_tick_{};
  http_connection::clock::time_point sampled_{};
  bool chains_writes_ = false;

  // For metrics.
  const http_page* parsed_page_ = nullptr;
  std::string parsed_who_;
  std::unordered_map<const http_page*, http_traffic::page> answered_;
  std::uint64_t refused_answers_ = 0;
  std::uint64_t received_bytes_ = 0;
  std::uint64_t sent_bytes_ = 0;
  time_counts lag_;

  bool accepting_failed_ = false;
  http_connection::clock::time_point drain_until_;

  std::atomic<std::uint64_t> open_{0};
  std::atomic<std::uint64_t> in_flight_{0};
  std::atomic<std::uint64_t> requests_{0};
  std::atomic<std::uint64_t> refused_{0};

  request_channel channel_;  ///< the first to go: its threads post to the loop
};

}  // namespace quorate
