// SPDX-License-Identifier: BSD-3-Clause
// One request and its response, independent of the HTTP version.
#pragma once

#include "runtime/edges/grpc/grpc_framing.hpp"
#include "runtime/edges/grpc/grpc_routes.hpp"

#include <atomic>

namespace quorate {

class grpc_connection;

/// The facts about a connection that its calls keep after it has closed.
struct grpc_peer {
  std::uint64_t id = 0;
  std::string address;
  std::string identity;
  std::atomic<std::size_t> calls{0};                    ///< objects that still exist
  std::shared_ptr<std::atomic<std::size_t>> all_calls;  ///< the same for the whole server
};

/// Routes a request, splits its body into messages for the service, and encodes the service's output.
/// A session supplies headers and body bytes, and takes the response when the connection can be written.
/// Invariant: a call without a connection has ended.
class grpc_exchange final : public grpc_call, public std::enable_shared_from_this<grpc_exchange> {
public:
  /// How the session carries the body.
  enum class carrier : std::uint8_t { http2, http1_chunks, http1_until_close };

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
  [[nodiscard]] std::uint64_t connection_id() const override { return peer_->id; }
  [[nodiscard]] bool is_json() const override { return !is_grpc_ && route_.json; }
  [[nodiscard]] clock::time_point started() const override { return started_; }
  [[nodiscard]] std::optional<clock::time_point> deadline() const override { return deadline_; }
  [[nodiscard]] bool ended() const override { return ended_; }
  void set_handlers(grpc_handlers handlers) override;
  void pause_input() override { paused_ = true; }
  void resume_input() override;
  void send(std::string_view message) override;
  void begin_message(std::size_t size) override;
  void send_piece(std::string_view bytes) override;
  void finish(grpc_code code, std::string_view message) override;
  void respond(unsigned http_status, std::string_view content_type, std::string_view body) override;
  [[nodiscard]] std::size_t unsent_bytes() const override { return output_.size() - output_taken_; }
  [[nodiscard]] bool writable() override;
  [[nodiscard]] bool has_room(std::size_t bytes) const override;

  // The request, from the session.

  /// `name` is in lower case. The method and the target are ":method" and ":path".
  void add_header(std::string_view name, std::string_view value);
  void end_headers();
  void receive(std::string_view bytes);
  void end_request();
  /// Whether the client should be allowed to send more.
  [[nodiscard]] bool accepts_input() const { return ended_ || (!paused_ && !resumed_); }

  // The response, for the session.

  /// Whether the status and headers are known.
  [[nodiscard]] bool has_head() const { return ended_ || (streams() && !output_.empty()); }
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
  /// Cancels the call unless it has ended, and drops its buffers.
  void detach();
  [[nodiscard]] bool has_stream() const;
  /// Runs the handlers that are due, and destroys them if the call has ended.
  void run_events();
  /// Destroys the handlers without running them.
  void drop_handlers() { handlers_.reset(); }

  /// The bookkeeping of the connection and its session.
  struct transport_state {
    std::size_t index = 0;  ///< among the connection's calls
    std::int32_t stream = 0;
    std::size_t uncredited_bytes = 0;  ///< received, but not yet returned to the stream's window
    bool changed = false;
    bool head_sent = false;
    bool awaits_output = false;
  } transport;

private:
  enum class verb : std::uint8_t { other, get, head, post };

  [[nodiscard]] std::string_view field(std::string_view name) const;
  void keep_field(std::string_view name, std::string_view value);
  /// These return false after refusing the request.
  [[nodiscard]] bool check_grpc_request();
  [[nodiscard]] bool check_http_request();
  [[nodiscard]] bool check_limits();
  bool refuse(grpc_code code, std::string_view message, unsigned http_status = 0);

  [[nodiscard]] bool can_deliver() const;
  void deliver(std::string_view bytes);
  void deliver_message(std::string_view message);
  void deliver_end();

  [[nodiscard]] bool check_response_size(std::size_t size);
  void append_json_line(std::string_view line);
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

  std::string output_;
  std::size_t output_taken_ = 0;
  std::size_t output_share_ = 0;
  std::string pieces_;             ///< of a message that will be converted to JSON
  std::size_t missing_bytes_ = 0;  ///< of the message that `begin_message` has announced
  std::string text_;               ///< gRPC: the encoded error; HTTP: the content type unless it is JSON
  unsigned http_status_ = 200;
  grpc_code code_ = grpc_code::ok;

  bool is_grpc_ = false;
  bool streams_json_ = false;
  bool bad_timeout_ = false;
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
