// SPDX-License-Identifier: BSD-3-Clause
// HTTP/2, by nghttp2.
#include "runtime/edges/grpc/grpc_connection.hpp"
#include "runtime/edges/grpc/grpc_loop.hpp"
#include "runtime/edges/grpc/grpc_session.hpp"
#include "runtime/edges/grpc/http2_library.hpp"

#include <array>
#include <cstring>
#include <exception>

namespace quorate {

namespace {

/// The most that a client can send to a call whose input is paused.
constexpr std::uint32_t stream_window_bytes = 256 * 1024;
/// This window is refilled at once, so that a paused call blocks no other.
constexpr std::int32_t connection_window_bytes = 16 << 20;
/// With this many frames waiting for a client that does not read, its input waits too.
constexpr std::size_t queued_frames_max = 4096;
/// nghttp2 closes a connection with more unsent acknowledgements. One read adds fewer than 8,192.
constexpr std::size_t unsent_acks_max = queued_frames_max + 8192;
constexpr std::size_t queued_frame_bytes = 256;

class http2_session final : public grpc_session {
public:
  explicit http2_session(grpc_connection& connection) : connection_(connection) {
    const auto& limits = connection.loop().options();
    const auto options = new_http2_options();
    nghttp2_option_set_no_auto_window_update(options.get(), 1);
    nghttp2_option_set_no_closed_streams(options.get(), 1);
    // nghttp2 would reject the :authority of some etcd clients, such as "#initially=[host:2379]".
    nghttp2_option_set_no_http_messaging(options.get(), 1);
    nghttp2_option_set_max_outbound_ack(options.get(), unsent_acks_max);
    // Cancelling is normal in gRPC. grpc_options::calls_max bounds the work that it can leave behind.
    nghttp2_option_set_stream_reset_rate_limit(options.get(), UINT32_MAX, UINT32_MAX);

    const auto callbacks = new_http2_callbacks();
    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks.get(), on_begin_headers);
    nghttp2_session_callbacks_set_on_header_callback(callbacks.get(), on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks.get(), on_data);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks.get(), on_frame_received);
    nghttp2_session_callbacks_set_on_frame_send_callback(callbacks.get(), on_frame_sent);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks.get(), on_stream_closed);

    nghttp2_session* created = nullptr;
    if (nghttp2_session_server_new2(&created, callbacks.get(), this, options.get()) != 0)
      throw std::bad_alloc{};
    session_.reset(created);
    const std::array<nghttp2_settings_entry, 3> settings = {{
        {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, static_cast<std::uint32_t>(limits.streams_max)},
        {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, stream_window_bytes},
        {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, static_cast<std::uint32_t>(limits.header_bytes_max)},
    }};
    check(nghttp2_submit_settings(created, NGHTTP2_FLAG_NONE, settings.data(), settings.size()));
    check(nghttp2_session_set_local_window_size(created, NGHTTP2_FLAG_NONE, 0, connection_window_bytes));
    connection.keep_open();
  }

  void receive(std::string_view bytes) override {
    if (!broken_)
      check(nghttp2_session_mem_recv(session_.get(), http2_bytes(bytes), bytes.size()));
  }

  [[nodiscard]] bool wants_input() const override {
    return nghttp2_session_get_outbound_queue_size(session_.get()) < queued_frames_max;
  }

  void call_changed(grpc_exchange& call) override {
    if (!std::exchange(call.transport.changed, true))
      changed_.push_back(call.transport.stream);
  }

  void produce(std::string& out, std::size_t bytes_max) override {
    for (const auto stream : changed_)
      if (auto* const call = broken_ ? nullptr : call_of(stream))
        submit_changes(*call);
    changed_.clear();
    while (out.size() < bytes_max && !broken_) {
      const std::uint8_t* frame = nullptr;
      const auto size = nghttp2_session_mem_send(session_.get(), &frame);
      check(size);
      if (size <= 0)
        break;
      out.append(http2_text(frame, static_cast<std::size_t>(size)));
    }
  }

  [[nodiscard]] std::size_t queued_bytes() const override {
    return nghttp2_session_get_outbound_queue_size(session_.get()) * queued_frame_bytes;
  }

  void drain() override {
    if (!broken_)
      check(nghttp2_submit_goaway(session_.get(), NGHTTP2_FLAG_NONE,
                                  nghttp2_session_get_last_proc_stream_id(session_.get()), NGHTTP2_NO_ERROR,
                                  nullptr, 0));
  }

  [[nodiscard]] bool finished() const override {
    return broken_ || (nghttp2_session_want_read(session_.get()) == 0 &&
                       nghttp2_session_want_write(session_.get()) == 0);
  }

private:
  /// nghttp2 answers protocol errors itself. After an error that it returns, the session is unusable.
  void check(ssize_t result) {
    broken_ = broken_ || result < 0;
    if (thrown_)
      std::rethrow_exception(std::exchange(thrown_, nullptr));
  }

  /// Runs a callback's body. An exception must not unwind nghttp2's frames, so `check` throws it instead.
  template <class Body>
  static int guarded(void* user, const Body& body) noexcept {
    auto& self = *static_cast<http2_session*>(user);
    try {
      body(self);
      return 0;
    } catch (...) {
      self.thrown_ = std::current_exception();
      return NGHTTP2_ERR_CALLBACK_FAILURE;
    }
  }

  [[nodiscard]] grpc_exchange* call_of(std::int32_t stream) const {
    return static_cast<grpc_exchange*>(nghttp2_session_get_stream_user_data(session_.get(), stream));
  }

  static bool begins_request(const nghttp2_frame& frame) {
    return frame.hd.type == NGHTTP2_HEADERS && frame.headers.cat == NGHTTP2_HCAT_REQUEST;
  }

  static bool ends_stream(const nghttp2_frame& frame) {
    return (frame.hd.type == NGHTTP2_HEADERS || frame.hd.type == NGHTTP2_DATA) &&
           (frame.hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
  }

  static int on_begin_headers(nghttp2_session* session, const nghttp2_frame* frame, void* user) {
    return guarded(user, [&](http2_session& self) {
      if (!begins_request(*frame))
        return;
      auto& call = self.connection_.add_call(grpc_exchange::carrier::http2);
      call.transport.stream = frame->hd.stream_id;
      nghttp2_session_set_stream_user_data(session, frame->hd.stream_id, &call);
    });
  }

  static int on_header(nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name,
                       std::size_t name_size, const std::uint8_t* value, std::size_t value_size, std::uint8_t,
                       void* user) {
    return guarded(user, [&](const http2_session& self) {
      if (auto* const call = begins_request(*frame) ? self.call_of(frame->hd.stream_id) : nullptr)
        call->add_header(http2_text(name, name_size), http2_text(value, value_size));
    });
  }

  static int on_data(nghttp2_session* session, std::uint8_t, std::int32_t stream, const std::uint8_t* data,
                     std::size_t size, void* user) {
    return guarded(user, [&](http2_session& self) {
      self.check(nghttp2_session_consume_connection(session, size));
      if (auto* const call = self.call_of(stream)) {
        call->transport.uncredited_bytes += size;
        call->receive(http2_text(data, size));
        self.credit(*call);
      }
    });
  }

  static int on_frame_received(nghttp2_session*, const nghttp2_frame* frame, void* user) {
    return guarded(user, [&](const http2_session& self) {
      auto* const call =
          begins_request(*frame) || ends_stream(*frame) ? self.call_of(frame->hd.stream_id) : nullptr;
      if (call != nullptr && begins_request(*frame))
        call->end_headers();
      if (call != nullptr && ends_stream(*frame))
        call->end_request();
    });
  }

  static int on_frame_sent(nghttp2_session* session, const nghttp2_frame* frame, void* user) {
    return guarded(user, [&](http2_session& self) {
      // The response is complete, so the rest of the request is not needed (RFC 9113 section 8.1).
      const auto stream = frame->hd.stream_id;
      if (ends_stream(*frame) && nghttp2_session_get_stream_remote_close(session, stream) == 0)
        self.check(nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, stream, NGHTTP2_NO_ERROR));
    });
  }

  static int on_stream_closed(nghttp2_session* session, std::int32_t stream, std::uint32_t, void* user) {
    return guarded(user, [&](const http2_session& self) {
      if (auto* const call = self.call_of(stream)) {
        nghttp2_session_set_stream_user_data(session, stream, nullptr);
        self.connection_.remove_call(*call);
      }
    });
  }

  static ssize_t on_read_body(nghttp2_session*, std::int32_t stream, std::uint8_t* to, std::size_t room,
                              std::uint32_t* flags, nghttp2_data_source*, void* user) {
    ssize_t result = NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    const auto failed = guarded(user, [&](http2_session& self) {
      if (auto* const call = self.call_of(stream))
        result = self.read_body(*call, to, room, *flags);
    });
    return failed != 0 ? failed : result;
  }

  ssize_t read_body(grpc_exchange& call, std::uint8_t* to, std::size_t room, std::uint32_t& flags) {
    const auto piece = call.output().substr(0, room);
    if (piece.empty() && !call.ended()) {
      call.transport.awaits_output = true;
      return NGHTTP2_ERR_DEFERRED;
    }
    std::memcpy(to, piece.data(), piece.size());
    call.take_output(piece.size());
    if (call.ended() && call.unsent_bytes() == 0) {
      flags |= NGHTTP2_DATA_FLAG_EOF;
      if (call.is_grpc()) {
        flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
        submit_grpc_status(call);
      }
    }
    return static_cast<ssize_t>(piece.size());
  }

  void credit(grpc_exchange& call) {
    if (call.transport.uncredited_bytes > 0 && call.accepts_input())
      check(nghttp2_session_consume_stream(session_.get(), call.transport.stream,
                                           std::exchange(call.transport.uncredited_bytes, 0)));
  }

  void submit_changes(grpc_exchange& call) {
    auto& state = call.transport;
    state.changed = false;
    credit(call);
    if (std::exchange(state.awaits_output, false))
      nghttp2_session_resume_data(session_.get(), state.stream);
    if (state.head_sent || !call.has_head())
      return;
    if (!call.is_grpc())
      submit_http_head(call);
    else if (call.unsent_bytes() == 0)
      submit_grpc_status(call);
    else
      submit_head(call, std::array{constant_http2_field(":status", "200"),
                                   constant_http2_field("content-type", "application/grpc")});
    state.head_sent = true;
  }

  void submit_head(const grpc_exchange& call, std::span<const nghttp2_nv> fields) {
    const nghttp2_data_provider body{{}, on_read_body};
    const auto has_body = call.unsent_bytes() > 0 && (call.is_grpc() || !call.is_head_request());
    check(nghttp2_submit_response(session_.get(), call.transport.stream, fields.data(), fields.size(),
                                  has_body ? &body : nullptr));
  }

  void submit_http_head(const grpc_exchange& call) {
    const auto http_status = std::to_string(call.http_status());
    const auto length = std::to_string(call.unsent_bytes());
    std::vector fields{http2_field(":status", http_status), http2_field("content-type", call.content_type()),
                       constant_http2_field("x-content-type-options", "nosniff")};
    if (!call.streams())
      fields.push_back(http2_field("content-length", length));
    if (const auto allowed = call.allowed_methods(); !allowed.empty())
      fields.push_back(http2_field("allow", allowed));
    submit_head(call, fields);
  }

  /// Sends the trailers, which are the whole response if it has no message.
  void submit_grpc_status(const grpc_exchange& call) {
    const auto code = std::to_string(static_cast<unsigned>(call.code()));
    const std::array all{constant_http2_field(":status", "200"),
                         constant_http2_field("content-type", "application/grpc"),
                         http2_field("grpc-status", code), http2_field("grpc-message", call.error())};
    const auto fields = std::span{all}.first(call.error().empty() ? 3 : 4);
    if (!call.transport.head_sent)
      return submit_head(call, fields);
    const auto trailers = fields.subspan(2);
    check(nghttp2_submit_trailer(session_.get(), call.transport.stream, trailers.data(), trailers.size()));
  }

  grpc_connection& connection_;
  http2_session_ptr session_;
  std::vector<std::int32_t> changed_;
  std::exception_ptr thrown_;
  bool broken_ = false;
};

}  // namespace

std::unique_ptr<grpc_session> make_http2_session(grpc_connection& connection) {
  return std::make_unique<http2_session>(connection);
}

}  // namespace quorate
