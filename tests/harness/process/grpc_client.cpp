// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/process/grpc_client.hpp"

#include "runtime/etcd/grpc/grpc_framing.hpp"
#include "runtime/etcd/grpc/http2_library.hpp"
#include "tests/harness/process/dialled_socket.hpp"

#include <poll.h>

#include <algorithm>
#include <charconv>
#include <unordered_map>

namespace quorate::testing {

namespace {

constexpr std::int32_t client_window_bytes = 16 << 20;

struct open_grpc_call {
  grpc_client::done_handler done;
  grpc_client::message_handler on_message = {};  ///< null for a unary call
  std::string request = {};
  std::size_t sent_bytes = 0;
  bool half_closed = false;
  std::string response = {};
  std::optional<grpc_code> code = {};
  std::string error = {};
};

void append_message(open_grpc_call& call, std::string_view message) {
  call.request.reserve(call.request.size() + grpc_prefix_bytes + message.size());
  append_grpc_prefix(call.request, static_cast<std::uint32_t>(message.size()));
  call.request.append(message);
}

}  // namespace

class grpc_client::connection {
public:
  explicit connection(const grpc_target& target)
      : target_(target), authority_(target.host + ":" + std::to_string(target.port)),
        socket_(target.host, target.port, {target.ca, target.certificate, target.key}) {
    fields_ = {constant_http2_field(":path", ""),
               constant_http2_field(":method", "POST"),
               constant_http2_field(":scheme", target.ca.empty() ? "http" : "https"),
               constant_http2_field(":authority", authority_),
               constant_http2_field("content-type", "application/grpc"),
               constant_http2_field("te", "trailers")};
    for (const auto& [name, value] : target_.metadata)
      fields_.push_back(constant_http2_field(name, value));
  }

  std::int32_t begin(std::string_view path, open_grpc_call call) {
    if (!session_)
      open();
    fields_.front() = http2_field(":path", path);
    const nghttp2_data_provider body{{}, on_read_body};
    const auto stream =
        nghttp2_submit_request(session_.get(), nullptr, fields_.data(), fields_.size(), &body, nullptr);
    if (stream < 0)
      throw std::runtime_error{nghttp2_strerror(stream)};
    calls_.emplace(stream, std::move(call));
    return stream;
  }

  /// Returns the call, whose request the caller is about to extend; null if it has ended.
  open_grpc_call* resume(const stream_id& id) {
    auto* const call = id.generation == generation_ ? find(id.stream) : nullptr;
    if (call != nullptr)
      nghttp2_session_resume_data(session_.get(), id.stream);
    return call;
  }

  void cancel(const stream_id& id) {
    if (auto* const call = resume(id)) {
      call->code = grpc_code::cancelled;
      nghttp2_submit_rst_stream(session_.get(), NGHTTP2_FLAG_NONE, id.stream, NGHTTP2_CANCEL);
    }
  }

  void disconnect() { failed_ = session_ != nullptr; }

  /// Returns what to wait for; nothing if the connection is closed.
  pollfd write() {
    const std::uint8_t* frame = nullptr;
    for (ssize_t size = 1; session_ && !failed_ && size > 0;) {
      size = nghttp2_session_mem_send(session_.get(), &frame);
      failed_ = failed_ || size < 0;
      if (size > 0)
        socket_.queue(http2_text(frame, static_cast<std::size_t>(size)));
    }
    if (session_ && (failed_ || !socket_.flush() || nghttp2_session_want_read(session_.get()) == 0))
      fail();
    return {socket_.descriptor(), static_cast<short>(POLLIN | (socket_.has_output() ? POLLOUT : 0)), 0};
  }

  void read(std::string& buffer) {
    const auto open = socket_.read(buffer);
    if (nghttp2_session_mem_recv(session_.get(), http2_bytes(buffer), buffer.size()) < 0 || !open)
      fail();
  }

  [[nodiscard]] std::size_t in_flight() const { return calls_.size(); }
  [[nodiscard]] std::uint64_t generation() const { return generation_; }
  [[nodiscard]] std::uint64_t calls_ended() const { return calls_ended_; }

private:
  void open() {
    const auto options = new_http2_options();
    nghttp2_option_set_no_http_messaging(options.get(), 1);
    const auto callbacks = new_http2_callbacks();
    nghttp2_session_callbacks_set_on_header_callback(callbacks.get(), on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks.get(), on_data);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks.get(), on_stream_closed);
    nghttp2_session* created = nullptr;
    if (nghttp2_session_client_new2(&created, callbacks.get(), this, options.get()) != 0)
      throw std::bad_alloc{};
    session_.reset(created);
    const nghttp2_settings_entry window{NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, client_window_bytes};
    nghttp2_submit_settings(created, NGHTTP2_FLAG_NONE, &window, 1);
    nghttp2_session_set_local_window_size(created, NGHTTP2_FLAG_NONE, 0, client_window_bytes);
    failed_ = !socket_.open();
  }

  void fail() {
    session_.reset();
    socket_.close();
    failed_ = false;
    ++generation_;
    for (const auto& [stream, call] : std::exchange(calls_, {})) {
      ++calls_ended_;
      call.done({grpc_code::unavailable, "the connection has failed", {}});
    }
  }

  open_grpc_call* find(std::int32_t stream) {
    const auto found = calls_.find(stream);
    return found == calls_.end() ? nullptr : &found->second;
  }

  static ssize_t on_read_body(nghttp2_session*, std::int32_t stream, std::uint8_t* to, std::size_t room,
                              std::uint32_t* flags, nghttp2_data_source*, void* self) {
    auto& call = *static_cast<connection*>(self)->find(stream);
    const auto size = std::min(room, call.request.size() - call.sent_bytes);
    std::copy_n(http2_bytes(call.request) + call.sent_bytes, size, to);
    call.sent_bytes += size;
    if (call.sent_bytes == call.request.size()) {
      call.request.clear();
      call.sent_bytes = 0;
      *flags |= call.half_closed ? NGHTTP2_DATA_FLAG_EOF : NGHTTP2_DATA_FLAG_NONE;
    }
    return size > 0 || call.half_closed ? static_cast<ssize_t>(size) : ssize_t{NGHTTP2_ERR_DEFERRED};
  }

  static int on_header(nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name,
                       std::size_t name_size, const std::uint8_t* value, std::size_t value_size, std::uint8_t,
                       void* self) {
    const auto key = http2_text(name, name_size);
    const auto text = http2_text(value, value_size);
    auto* const call =
        key.starts_with("grpc-") ? static_cast<connection*>(self)->find(frame->hd.stream_id) : nullptr;
    if (call != nullptr && key == "grpc-message")
      call->error = text;
    if (call != nullptr && key == "grpc-status") {
      auto number = static_cast<std::uint8_t>(grpc_code::unknown);
      std::from_chars(text.data(), text.data() + text.size(), number);
      call->code = grpc_code{number};
    }
    return 0;
  }

  static int on_data(nghttp2_session*, std::uint8_t, std::int32_t stream, const std::uint8_t* data,
                     std::size_t size, void* self) {
    auto* const call = static_cast<connection*>(self)->find(stream);
    if (call == nullptr)
      return 0;
    std::string_view rest = call->response.append(http2_text(data, size));
    if (!call->on_message)
      return 0;
    message_splitter splitter{message_splitter::format::prefixed, UINT32_MAX};
    for (auto found = splitter.next(rest); found.what == message_splitter::outcome::message;
         found = splitter.next(rest))
      call->on_message(found.message);
    call->response.erase(0, call->response.size() - rest.size());
    return 0;
  }

  static int on_stream_closed(nghttp2_session*, std::int32_t stream, std::uint32_t, void* user) {
    auto& self = *static_cast<connection*>(user);
    const auto ended = self.calls_.extract(stream);
    if (!ended)
      return 0;
    ++self.calls_ended_;
    const auto& call = ended.mapped();
    std::string_view body = call.response;
    const auto found = message_splitter{message_splitter::format::prefixed, UINT32_MAX}.next(body);
    if (!call.code)
      call.done({grpc_code::unavailable, "the stream was reset", {}});
    else if (call.code == grpc_code::ok && !call.on_message &&
             found.what != message_splitter::outcome::message)
      call.done({grpc_code::internal, "the response has no message", {}});
    else
      call.done({*call.code, call.error, found.message});
    return 0;
  }

  const grpc_target target_;
  const std::string authority_;
  std::vector<nghttp2_nv> fields_;
  dialled_socket socket_;
  http2_session_ptr session_;
  std::unordered_map<std::int32_t, open_grpc_call> calls_;
  std::uint64_t generation_ = 0;
  std::uint64_t calls_ended_ = 0;
  bool failed_ = false;
};

struct grpc_client::state {
  std::vector<std::unique_ptr<connection>> connections;
  std::vector<pollfd> sockets;
  std::string buffer;
};

grpc_client::grpc_client() : state_(std::make_unique<state>()) {}
grpc_client::~grpc_client() = default;

std::size_t grpc_client::connect(const grpc_target& target) {
  state_->connections.push_back(std::make_unique<connection>(target));
  return state_->connections.size() - 1;
}

void grpc_client::call(std::size_t number, std::string_view path, std::string_view request,
                       done_handler done) {
  open_grpc_call call{.done = std::move(done), .half_closed = true};
  append_message(call, request);
  state_->connections.at(number)->begin(path, std::move(call));
}

grpc_client::stream_id grpc_client::open(std::size_t number, std::string_view path,
                                         message_handler on_message, done_handler done) {
  auto& to = *state_->connections.at(number);
  return {number, to.begin(path, {std::move(done), std::move(on_message)}), to.generation()};
}

void grpc_client::send(stream_id stream, std::string_view message) {
  if (auto* const call = state_->connections.at(stream.connection)->resume(stream))
    append_message(*call, message);
}

void grpc_client::half_close(stream_id stream) {
  if (auto* const call = state_->connections.at(stream.connection)->resume(stream))
    call->half_closed = true;
}

void grpc_client::cancel(stream_id stream) {
  state_->connections.at(stream.connection)->cancel(stream);
}

void grpc_client::disconnect(std::size_t number) {
  state_->connections.at(number)->disconnect();
}

void grpc_client::poll(std::chrono::milliseconds timeout) {
  auto& [connections, sockets, buffer] = *state_;
  sockets.resize(connections.size());
  for (std::size_t i = 0; i < sockets.size(); ++i) {
    auto& one = *connections[i];
    const auto ended = one.calls_ended();
    sockets[i] = one.write();
    if (one.calls_ended() != ended)
      timeout = {};
  }
  if (::poll(sockets.data(), sockets.size(), static_cast<int>(timeout.count())) <= 0)
    return;
  for (std::size_t i = 0; i < sockets.size(); ++i)
    if ((sockets[i].revents & ~POLLOUT) != 0)
      connections[i]->read(buffer);
}

std::size_t grpc_client::in_flight() const {
  std::size_t count = 0;
  for (const auto& one : state_->connections)
    count += one->in_flight();
  return count;
}

}  // namespace quorate::testing
