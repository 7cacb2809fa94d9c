// SPDX-License-Identifier: BSD-3-Clause
// HTTP/2, by nghttp2.
#include "runtime/etcd/grpc/grpc_connection.hpp"
#include "runtime/etcd/grpc/grpc_loop.hpp"
#include "runtime/etcd/grpc/grpc_session.hpp"
#include "runtime/etcd/grpc/http2_library.hpp"
#include "runtime/etcd/grpc/http2_request_check.hpp"

#include <array>
#include <cstring>
#include <exception>

namespace quorate {

namespace {

/// The most that a client can send to a call whose input is paused.
constexpr std::uint32_t stream_window_bytes = 256 * 1024;
/// The same while the connection holds much. A request then shows its size, and gets a window once it has room.
constexpr std::uint32_t tight_window_bytes = grpc_exchange::small_request_bytes;
/// This window is refilled at once, so that a paused call blocks no other. It bounds what arrives before a
/// smaller stream window takes effect.
constexpr std::int32_t connection_window_bytes = 4 << 20;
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
    // http2_request_check takes the place of these checks.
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
    auto counting = counting_http2_allocator(library_bytes_);
    auto* const allocator = connection.is_anonymous() ? &counting : nullptr;
    if (nghttp2_session_server_new3(&created, callbacks.get(), this, options.get(), allocator) != 0)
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
    // The rest of its frame has not arrived.
    if (const auto [stream, data] = std::exchange(last_data_, {}); !data.empty() && !broken_)
      if (auto* const call = call_of(stream))
        call->receive(data);
  }

  [[nodiscard]] bool wants_input() const override {
    return nghttp2_session_get_outbound_queue_size(session_.get()) < queued_frames_max;
  }

  void call_changed(grpc_exchange& call) override {
    if (!std::exchange(call.transport.changed, true))
      changed_.push_back(call.transport.stream);
  }

  void produce(std::string& out, std::size_t bytes_max) override {
    adapt_windows();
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

  [[nodiscard]] std::size_t memory_bytes() const override { return sizeof *this + library_bytes_; }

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
      using block = http2_request_check::block;
      self.fields_ = http2_request_check{begins_request(*frame) ? block::headers : block::trailers};
      // No other frame can come between the parts of a header.
      self.header_stream_ = frame->hd.stream_id;
      self.connection_.close_after(self.connection_.loop().options().header_timeout);
      self.header_call_ = begins_request(*frame) ? &self.connection_.add_call(grpc_exchange::carrier::http2)
                                                 : self.call_of(frame->hd.stream_id);
      if (!begins_request(*frame))
        return;
      self.header_call_->transport.stream = frame->hd.stream_id;
      nghttp2_session_set_stream_user_data(session, frame->hd.stream_id, self.header_call_);
    });
  }

  static int on_header(nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name,
                       std::size_t name_size, const std::uint8_t* value, std::size_t value_size, std::uint8_t,
                       void* user) {
    return guarded(user, [&](http2_session& self) {
      auto* const call = self.header_call_;
      // One byte can repeat a field of 4 KiB, so a block that is too large is not looked at further.
      if (call == nullptr || call->has_too_many_headers())
        return;
      self.fields_.add(http2_text(name, name_size), http2_text(value, value_size));
      if (begins_request(*frame))
        call->add_header(http2_text(name, name_size), http2_text(value, value_size));
      else
        call->add_trailer(name_size + value_size);
    });
  }

  static int on_data(nghttp2_session* session, std::uint8_t flags, std::int32_t stream,
                     const std::uint8_t* data, std::size_t size, void* user) {
    return guarded(user, [&](http2_session& self) {
      self.check(nghttp2_session_consume_connection(session, size));
      auto* const call = self.call_of(stream);
      if (call == nullptr)
        return;
      call->transport.body_bytes += size;
      if (call->transport.body_bytes > call->content_length().value_or(UINT64_MAX))
        return reject(*call);
      if ((flags & NGHTTP2_FLAG_END_STREAM) != 0 && call->is_grpc() && !call->content_length())
        self.last_data_ = {stream, http2_text(data, size)};
      else
        call->receive(http2_text(data, size));
    });
  }

  static int on_frame_received(nghttp2_session*, const nghttp2_frame* frame, void* user) {
    return guarded(user, [&](http2_session& self) {
      if (frame->hd.type == NGHTTP2_SETTINGS && (frame->hd.flags & NGHTTP2_FLAG_ACK) != 0)
        return self.end_window_change();
      if (frame->hd.type == NGHTTP2_HEADERS)
        self.end_header_block();
      const auto is_request = frame->hd.type == NGHTTP2_HEADERS || frame->hd.type == NGHTTP2_DATA;
      if (auto* const call = is_request ? self.call_of(frame->hd.stream_id) : nullptr)
        self.end_frame(*call, *frame);
    });
  }

  void end_header_block() {
    header_stream_ = 0;
    header_call_ = nullptr;
    connection_.keep_open();
  }

  void end_frame(grpc_exchange& call, const nghttp2_frame& frame) {
    const auto body_bytes = call.transport.body_bytes;
    const auto has_bad_fields =
        begins_request(frame) ? !fields_.is_valid() && !call.has_too_many_headers()
                              : !fields_.is_valid() || call.has_too_many_headers() || !ends_stream(frame);
    if ((frame.hd.type == NGHTTP2_HEADERS && has_bad_fields) ||
        (ends_stream(frame) && body_bytes != call.content_length().value_or(body_bytes)))
      return reject(call);
    if (begins_request(frame))
      call.end_headers();
    if (ends_stream(frame))
      call.end_request(last_data_.first == frame.hd.stream_id ? std::exchange(last_data_, {}).second : "");
    else
      credit(call);
  }

  /// A malformed request is a stream error (RFC 9113 section 8.1.1).
  static void reject(grpc_exchange& call) {
    call.transport.malformed = true;
    call.reset(grpc_code::internal);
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
    return guarded(user, [&](http2_session& self) {
      if (stream == self.header_stream_)
        self.end_header_block();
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
    if (piece.empty() && (!call.is_answered() || call.is_reset())) {
      call.transport.awaits_output = true;
      return NGHTTP2_ERR_DEFERRED;
    }
    std::memcpy(to, piece.data(), piece.size());
    call.take_output(piece.size());
    if (call.is_answered() && call.output().empty()) {
      flags |= NGHTTP2_DATA_FLAG_EOF;
      if (call.is_grpc()) {
        flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
        submit_grpc_status(call);
      }
    }
    return static_cast<ssize_t>(piece.size());
  }

  /// Tops up the stream's window, to the usual size or to the rest of a message that has room.
  void credit(const grpc_exchange& call) {
    auto* const session = session_.get();
    const auto stream = call.transport.stream;
    if (call.ended() || !call.accepts_input() ||
        nghttp2_session_get_stream_remote_close(session, stream) != 0)
      return;
    // Negative after the windows have been made smaller.
    const auto open = std::int64_t{nghttp2_session_get_stream_effective_local_window_size(session, stream)} -
                      nghttp2_session_get_stream_effective_recv_data_length(session, stream);
    const auto missing = static_cast<std::int64_t>(call.missing_request_bytes());
    const std::int64_t usual = acknowledged_window_;
    if (open < std::max(missing, usual / 2))
      check(nghttp2_submit_window_update(session, NGHTTP2_FLAG_NONE, stream,
                                         static_cast<std::int32_t>(std::max(missing, usual) - open)));
  }

  /// Makes the windows of all streams small while the connection holds much input.
  void adapt_windows() {
    if (broken_ || changing_window_)
      return;
    const auto tight = connection_.input_account().is_tight(window_ == tight_window_bytes);
    const nghttp2_settings_entry wanted{NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE,
                                        tight ? tight_window_bytes : stream_window_bytes};
    changing_window_ = std::exchange(window_, wanted.value) != wanted.value;
    if (changing_window_)
      check(nghttp2_submit_settings(session_.get(), NGHTTP2_FLAG_NONE, &wanted, 1));
  }

  void end_window_change() {
    changing_window_ = false;
    acknowledged_window_ = window_;
    for (const auto& call : connection_.calls())
      call_changed(*call);
  }

  static std::uint32_t reset_code_of(const grpc_exchange& call) {
    if (call.transport.malformed)
      return NGHTTP2_PROTOCOL_ERROR;
    if (call.code() == grpc_code::deadline_exceeded)
      return NGHTTP2_CANCEL;
    return call.code() == grpc_code::resource_exhausted ? NGHTTP2_ENHANCE_YOUR_CALM : NGHTTP2_INTERNAL_ERROR;
  }

  void submit_changes(grpc_exchange& call) {
    auto& state = call.transport;
    state.changed = call.is_reset();  // nothing follows a reset
    if (call.is_reset())
      return check(
          nghttp2_submit_rst_stream(session_.get(), NGHTTP2_FLAG_NONE, state.stream, reset_code_of(call)));
    credit(call);
    if (std::exchange(state.awaits_output, false))
      nghttp2_session_resume_data(session_.get(), state.stream);
    if (state.head_sent || !call.has_head())
      return;
    if (!call.is_grpc())
      submit_http_head(call);
    else if (call.output().empty())
      submit_grpc_status(call);
    else
      submit_head(call, std::array{constant_http2_field(":status", "200"),
                                   constant_http2_field("content-type", "application/grpc")});
    state.head_sent = true;
  }

  void submit_head(const grpc_exchange& call, std::span<const nghttp2_nv> fields) {
    const nghttp2_data_provider body{{}, on_read_body};
    const auto has_body = !call.output().empty() && (call.is_grpc() || !call.is_head_request());
    check(nghttp2_submit_response(session_.get(), call.transport.stream, fields.data(), fields.size(),
                                  has_body ? &body : nullptr));
  }

  void submit_http_head(const grpc_exchange& call) {
    const auto http_status = std::to_string(call.http_status());
    const auto length = std::to_string(call.output().size());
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
    const std::array all{
        constant_http2_field(":status", "200"), constant_http2_field("content-type", "application/grpc"),
        code == "0" ? constant_http2_field("grpc-status", "0") : http2_field("grpc-status", code),
        http2_field("grpc-message", call.error())};
    const auto fields = std::span{all}.first(call.error().empty() ? 3 : 4);
    if (!call.transport.head_sent)
      return submit_head(call, fields);
    const auto trailers = fields.subspan(2);
    check(nghttp2_submit_trailer(session_.get(), call.transport.stream, trailers.data(), trailers.size()));
  }

  grpc_connection& connection_;
  std::size_t library_bytes_ = 0;  ///< counted only if the connection began as an anonymous one
  http2_session_ptr session_;
  http2_request_check fields_;
  std::int32_t header_stream_ = 0;              ///< whose header block is arriving
  grpc_exchange* header_call_ = nullptr;        ///< of that stream
  std::uint32_t window_ = stream_window_bytes;  ///< in the last SETTINGS
  std::uint32_t acknowledged_window_ = NGHTTP2_INITIAL_WINDOW_SIZE;
  bool changing_window_ = true;  ///< the last SETTINGS is not acknowledged
  /// A stream, and the part of its last frame that is in the argument of `receive`. nghttp2 reports that part in one
  /// piece. It is passed on with the end of the request, so that the call need not copy it.
  std::pair<std::int32_t, std::string_view> last_data_;
  std::vector<std::int32_t> changed_;
  std::exception_ptr thrown_;
  bool broken_ = false;
};

}  // namespace

std::unique_ptr<grpc_session> make_http2_session(grpc_connection& connection) {
  return std::make_unique<http2_session>(connection);
}

}  // namespace quorate
