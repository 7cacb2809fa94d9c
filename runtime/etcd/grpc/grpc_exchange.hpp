// SPDX-License-Identifier: BSD-3-Clause
// One request and its response, independent of the HTTP version.
#pragma once

#include "runtime/etcd/grpc/grpc_framing.hpp"
#include "runtime/etcd/grpc/grpc_routes.hpp"
#include "runtime/ports/gateway/fair_share.hpp"

#include <atomic>
#include <list>

namespace quorate {

class grpc_connection;
struct json_job;

/// The facts about a connection that its calls keep after it has closed.
struct grpc_peer {
  std::uint64_t id = 0;
  std::string address;
  std::string identity;
  std::uint64_t certificate_issued_ms = UINT64_MAX;
  std::atomic<std::size_t> calls{0};                    ///< objects that still exist
  std::shared_ptr<std::atomic<std::size_t>> all_calls;  ///< the same for the whole server
  /// The memory of the server's calls without credentials that have ended, but that a service still holds.
  std::shared_ptr<std::atomic<std::size_t>> abandoned_bytes = {};
  bool may_call_methods = true;  ///< see grpc_listener
};

/// Routes a request, splits its body into messages for the service, and encodes the service's output.
/// A session supplies headers and body bytes, and takes the response when the connection can be written.
/// Invariant: a call without a connection has ended.
/// Invariant: no message is parsed, converted or delivered before `admit`, or after the deadline.
/// Invariant: every buffer counts in an account of the connection.
class grpc_exchange final : public grpc_call, public std::enable_shared_from_this<grpc_exchange> {
public:
  /// How the session carries the body.
  enum class carrier : std::uint8_t { http2, http1_chunks, http1_until_close };

  /// An estimate of the memory of a call and of a service's state for it, with 1 KiB of metadata.
  static constexpr std::size_t overhead_bytes = 3 * 1024;
  /// A request up to this size never waits for room.
  static constexpr std::size_t small_request_bytes = 1024;

  grpc_exchange(grpc_connection& connection, carrier kind);
  ~grpc_exchange() override;
  grpc_exchange(const grpc_exchange&) = delete;
  grpc_exchange& operator=(const grpc_exchange&) = delete;

  // The service's side.

  [[nodiscard]] const grpc_method* method() const override { return route_.method; }
  [[nodiscard]] std::string_view metadata(std::string_view name) const override;
  [[nodiscard]] std::string_view query() const override { return field("?"); }
  [[nodiscard]] const std::string& peer_address() const override { return peer_->address; }
  [[nodiscard]] const std::string& peer_identity() const override { return peer_->identity; }
  [[nodiscard]] std::uint64_t certificate_issued_ms() const override { return peer_->certificate_issued_ms; }
  [[nodiscard]] std::uint64_t connection_id() const override { return peer_->id; }
  [[nodiscard]] bool is_json() const override { return !is_grpc_ && route_.json; }
  [[nodiscard]] clock::time_point started() const override { return started_; }
  [[nodiscard]] std::optional<clock::time_point> deadline() const override { return deadline_; }
  [[nodiscard]] bool ended() const override { return ended_; }
  void set_handlers(grpc_handlers handlers) override;
  void pause_input() override;
  void resume_input() override;
  void send(std::string_view message) override;
  void send_written(const std::function<void(std::string&)>& write) override;
  void begin_message(std::size_t size) override;
  void send_piece(std::string_view bytes) override;
  void finish(grpc_code code, std::string_view message) override;
  void respond(unsigned http_status, std::string_view content_type, std::string_view body) override;
  [[nodiscard]] std::size_t unsent_bytes() const override { return output().size() + unconverted_bytes_; }
  [[nodiscard]] bool writable() override;
  [[nodiscard]] bool has_room(std::size_t bytes) const override;
  void when_room(std::size_t bytes, std::function<void()> ready) override;
  void hold_input(std::size_t bytes) override;
  void admit(const grpc_admission& terms) override;
  void credit_connection_to(std::string_view user) override;
  [[nodiscard]] bool is_trusted() const override { return trusted_; }

  // The request, from the session.

  /// `name` is in lower case. The method and the target are ":method" and ":path".
  void add_header(std::string_view name, std::string_view value);
  /// Trailers are dropped, but count against the size of the header.
  void add_trailer(std::size_t bytes);
  [[nodiscard]] bool has_too_many_headers() const;
  [[nodiscard]] std::optional<std::uint64_t> content_length() const { return content_length_; }
  void end_headers();
  void receive(std::string_view bytes);
  void end_request(std::string_view last_bytes = {});
  /// Whether the client should be allowed to send more.
  [[nodiscard]] bool accepts_input() const {
    return ended_ || (admitted_ && !paused_ && !resumed_ && !request_job_ && request_ticket_ == 0);
  }
  /// The most that may still be missing of the message for which room is reserved.
  [[nodiscard]] std::size_t missing_request_bytes() const;
  /// Whether it was cancelled because the request did not arrive in time.
  [[nodiscard]] bool is_overdue() const { return overdue_; }

  // The response, for the session.

  /// Whether nothing more will be added to `output`.
  [[nodiscard]] bool is_answered() const { return ended_ && response_jobs_.empty(); }
  /// Whether the stream has to be reset instead of being answered. Only over HTTP/2.
  [[nodiscard]] bool is_reset() const { return reset_; }
  /// Whether the status and headers are known.
  [[nodiscard]] bool has_head() const { return is_answered() || (streams() && !output_.empty()); }
  [[nodiscard]] bool is_grpc() const { return is_grpc_; }
  /// Whether the body is sent before its length is known. With `http1_chunks` it is then already in chunks,
  /// one for each message, but without the last chunk.
  [[nodiscard]] bool streams() const { return is_grpc_ || streams_json_; }
  [[nodiscard]] bool is_head_request() const { return verb_ == verb::head; }
  [[nodiscard]] unsigned http_status() const { return http_status_; }
  [[nodiscard]] std::string_view content_type() const;
  /// The value of the header `Allow`; empty unless the status is 405.
  [[nodiscard]] std::string_view allowed_methods() const;
  [[nodiscard]] grpc_code code() const { return code_; }
  /// The value of `grpc-message`.
  [[nodiscard]] std::string_view error() const { return is_grpc_ ? std::string_view{text_} : ""; }
  [[nodiscard]] std::string_view output() const { return std::string_view{output_}.substr(output_taken_); }
  void take_output(std::size_t bytes);

  // For the connection and the loop.

  /// Ends the call against the service's will.
  void cancel(grpc_code code, std::string_view message);
  /// Cancels the call unless it has ended, and replaces its response by a reset of the stream.
  void reset(grpc_code code);
  /// Cancels the call if its deadline has passed or its request is overdue. Returns when to check again.
  [[nodiscard]] clock::time_point check_time();
  /// Cancels the call unless it has ended, and drops its buffers.
  void detach();
  [[nodiscard]] bool has_stream() const;
  /// Runs the handlers that are due, and destroys them if the call has ended.
  void run_events();
  /// Destroys the handlers without running them.
  void drop_handlers() {
    handlers_.reset();
    on_room_ = nullptr;
  }

  /// The bookkeeping of the connection and its session.
  struct transport_state {
    std::size_t index = 0;  ///< among the connection's calls
    std::int32_t stream = 0;
    std::size_t uncredited_bytes = 0;  ///< always 0; kept for programs that name it
    bool changed = false;
    bool head_sent = false;
    bool awaits_output = false;
    bool malformed = false;
    std::uint64_t body_bytes = 0;
  } transport;

private:
  enum class verb : std::uint8_t { other, get, head, post, options };

  [[nodiscard]] std::string_view field(std::string_view name) const;
  void keep_field(std::string_view name, std::string_view value);
  /// These return false after refusing the request.
  [[nodiscard]] bool check_grpc_request();
  [[nodiscard]] bool check_http_request();
  [[nodiscard]] bool check_limits();
  [[nodiscard]] bool check_terms(const grpc_admission& terms);
  [[nodiscard]] bool take_share(std::string_view user);
  bool refuse(grpc_code code, std::string_view message, unsigned http_status = 0);
  bool refuse_at_limit(std::string_view message);
  /// Returns false after cancelling the call.
  bool check_deadline();

  [[nodiscard]] bool is_unary() const { return !route_.method->on_open && !route_.method->streams_responses; }
  [[nodiscard]] bool can_deliver() const;
  void deliver(std::string_view bytes);
  /// Returns whether `bytes` begin with a whole message, and then sets `message_bytes_`.
  [[nodiscard]] bool find_message(std::string_view& bytes);
  /// Returns whether a unary request is complete. It may cancel the call.
  [[nodiscard]] bool check_single_message(std::string_view& bytes);
  /// The room for the message at the front of `bytes`.
  [[nodiscard]] std::size_t room_needed(std::string_view bytes) const;
  /// Returns false if the call has to wait.
  bool reserve_request(std::size_t bytes);
  void release_request();
  void deliver_message(std::string_view message);
  void end_request_job();
  void serve(std::string_view message);
  void deliver_end();
  void refuse_size(std::size_t size);
  void count_input();
  /// Starts or stops the time that the client has for its next message.
  void time_request();

  [[nodiscard]] bool check_response_size(std::size_t size);
  void send_json(std::string message);
  void end_response_job();
  void append_json_message(std::string json);
  void append_json_error(grpc_code code, std::string_view message);
  void append_json_line(std::string_view line);
  void drop_output();
  void release_response();
  [[nodiscard]] bool is_writable() const;
  void end(grpc_code code);
  void output_changed();
  void count_output();
  void schedule_events();

  grpc_connection* connection_;
  std::shared_ptr<grpc_peer> peer_;
  const carrier carrier_;
  const clock::time_point started_;
  std::optional<clock::time_point> deadline_;
  grpc_route route_;
  verb verb_ = verb::other;
  std::string fields_;  ///< names and values, each followed by a NUL
  std::size_t header_bytes_ = 0;
  std::unique_ptr<grpc_handlers> handlers_;

  message_splitter splitter_;
  std::string input_;  ///< received and not delivered
  std::size_t input_share_ = 0;
  std::optional<std::uint64_t> content_length_;
  std::size_t message_bytes_ = 0;  ///< of the whole message at the front of `input_`, with its prefix; or 0
  std::size_t service_bytes_ = 0;  ///< see `hold_input`
  std::shared_ptr<json_job> request_job_;
  std::size_t request_share_ = 0;     ///< reserved for a large request
  std::uint64_t request_ticket_ = 0;  ///< while it waits for that
  /// Since when the client owes a message, and what its connection had received by then.
  std::optional<std::pair<clock::time_point, std::uint64_t>> awaited_;
  fair_share::ticket user_share_;
  std::size_t abandoned_bytes_ = 0;  ///< its part of the peer's

  std::string output_;
  std::size_t output_taken_ = 0;
  std::size_t output_share_ = 0;
  std::string pieces_;             ///< of a message that will be converted to JSON
  std::size_t missing_bytes_ = 0;  ///< of the message that `begin_message` has announced
  std::string text_;               ///< gRPC: the encoded error; HTTP: the content type unless it is JSON
  std::size_t announced_bytes_ = 0;
  std::list<std::shared_ptr<json_job>> response_jobs_;
  std::size_t unconverted_bytes_ = 0;
  std::string last_line_;  ///< the error of a JSON stream, which follows `response_jobs_`
  std::function<void()> on_room_;
  std::size_t reserved_bytes_ = 0;     ///< for the response
  std::uint64_t response_ticket_ = 0;  ///< while it waits for that
  unsigned http_status_ = 200;
  grpc_code code_ = grpc_code::ok;

  bool is_grpc_ = false;
  bool streams_json_ = false;
  bool bad_timeout_ = false;
  bool gated_ = false;  ///< `on_call_begin` has been called
  bool admitted_ = false;
  bool admitted_late_ = false;  ///< `admit` comes after the hook has returned
  bool trusted_ = false;
  bool overdue_ = false;
  bool reset_ = false;
  bool served_ = false;         ///< the method's handler has been called
  bool request_ended_ = false;  ///< the client has sent everything
  bool input_done_ = true;      ///< the service expects no more input
  bool paused_ = false;
  bool resumed_ = false;  ///< held input is about to be delivered
  bool responded_ = false;
  bool awaits_room_ = false;
  bool cancelled_ = false;
  bool ended_ = false;
  bool scheduled_ = false;
};

}  // namespace quorate
