// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/grpc/websocket_session.hpp"

#include "runtime/encoding/base64.hpp"
#include "runtime/etcd/grpc/grpc_connection.hpp"
#include "runtime/ports/http/foreign_page.hpp"

#include <openssl/sha.h>
#include <strings.h>
#ifdef QUORATE_WEBSOCKETS
#include <wslay/wslay.h>
#endif

#include <algorithm>
#include <array>

namespace quorate {

namespace {

std::string handshake_field(const http_parser& request, std::string_view name) {
  for (const auto& [key, value] : request.all_fields())
    if (key == name)
      return value;
  return {};
}

#ifdef QUORATE_WEBSOCKETS
/// Beyond this, the client's pings are not read until it takes the pongs.
constexpr std::size_t websocket_frames_max = 64;

std::string accept_key_for(const std::string& key) {
  const auto text = key + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
  std::array<unsigned char, SHA_DIGEST_LENGTH> digest{};
  SHA1(reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest.data());
  return encoding::to_base64({reinterpret_cast<const char*>(digest.data()), digest.size()});
}

class websocket_session final : public grpc_session {
public:
  websocket_session(grpc_connection& connection, std::string_view target, const http_parser& request)
      : call_(connection.add_call(grpc_exchange::carrier::http1_until_close)) {
    const wslay_event_callbacks callbacks{read_input, write_output, nullptr,    begin_frame,
                                          take_piece, nullptr,      end_message};
    if (wslay_event_context_server_init(&frames_, &callbacks, this) != 0)
      throw std::bad_alloc{};
    wslay_event_config_set_no_buffering(frames_, 1);
    head_ = "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: "
            "Upgrade\r\nSec-WebSocket-Accept: " +
            accept_key_for(handshake_field(request, "sec-websocket-key")) + "\r\n";
    call_.add_header(":method", "POST");
    call_.add_header(":path", target);
    for (const auto& [name, value] : request.all_fields())
      call_.add_header(name, value);
    // A browser cannot set Authorization, so etcd takes a token as "Bearer, TOKEN" or alone.
    const auto protocols = handshake_field(request, "sec-websocket-protocol");
    if (!protocols.empty())
      call_.add_header("authorization", protocols.substr(protocols.find_last_of(", ") + 1));
    head_ += protocols.starts_with("Bearer,") ? "Sec-WebSocket-Protocol: Bearer\r\n\r\n" : "\r\n";
    call_.end_headers();
  }
  ~websocket_session() override { wslay_event_context_free(frames_); }
  websocket_session(const websocket_session&) = delete;
  websocket_session& operator=(const websocket_session&) = delete;

  void receive(std::string_view bytes) override {
    input_ = bytes;
    for (auto before = input_.size() + 1; !broken_ && !input_.empty() && input_.size() < before;) {
      before = input_.size();
      broken_ = wslay_event_recv(frames_) != 0;
    }
    input_ = {};
  }
  [[nodiscard]] bool wants_input() const override {
    return call_.accepts_input() && wslay_event_get_queued_msg_count(frames_) < websocket_frames_max;
  }
  void call_changed(grpc_exchange&) override {}

  void produce(std::string& out, std::size_t bytes_max) override {
    if (bytes_max == 0)
      return;
    out += std::exchange(head_, {});
    output_ = &out;
    output_bytes_max_ = bytes_max;
    do
      broken_ = broken_ || wslay_event_send(frames_) != 0;
    while (!finished() && wslay_event_want_write(frames_) == 0 && queue_next());
    output_ = nullptr;
  }

  [[nodiscard]] std::size_t queued_bytes() const override {
    return wslay_event_get_queued_msg_length(frames_);
  }
  [[nodiscard]] std::size_t memory_bytes() const override { return 16 * 1024; }
  void drain() override {}
  [[nodiscard]] bool finished() const override { return broken_ || wslay_event_get_close_sent(frames_) != 0; }

private:
  /// Queues the next response, or the closing frame after the last one. Returns false if there is nothing.
  bool queue_next() {
    if (call_.output().empty())
      return call_.is_answered() &&
             wslay_event_queue_close(frames_, WSLAY_CODE_NORMAL_CLOSURE, nullptr, 0) == 0;
    if (!call_.has_head())
      return false;
    const auto line = call_.output().substr(0, call_.output().find('\n'));
    const wslay_event_msg message{WSLAY_TEXT_FRAME, reinterpret_cast<const std::uint8_t*>(line.data()),
                                  line.size()};
    broken_ = wslay_event_queue_msg(frames_, &message) != 0;
    call_.take_output(std::min(line.size() + 1, call_.output().size()));
    return !broken_;
  }

  static websocket_session& of(void* self) { return *static_cast<websocket_session*>(self); }
  static ssize_t moved_or_blocked(wslay_event_context_ptr frames, std::size_t bytes) {
    if (bytes > 0)
      return static_cast<ssize_t>(bytes);
    wslay_event_set_error(frames, WSLAY_ERR_WOULDBLOCK);
    return -1;
  }
  static ssize_t read_input(wslay_event_context_ptr frames, std::uint8_t* to, std::size_t size, int,
                            void* self) {
    const auto bytes = of(self).input_.copy(reinterpret_cast<char*>(to), size);
    of(self).input_.remove_prefix(bytes);
    return moved_or_blocked(frames, bytes);
  }
  static ssize_t write_output(wslay_event_context_ptr frames, const std::uint8_t* from, std::size_t size, int,
                              void* self) {
    auto& out = *of(self).output_;
    const auto bytes_max = of(self).output_bytes_max_;
    const auto bytes = std::min(size, bytes_max - std::min(bytes_max, out.size()));
    out.append(reinterpret_cast<const char*>(from), bytes);
    return moved_or_blocked(frames, bytes);
  }
  static void begin_frame(wslay_event_context_ptr, const wslay_event_on_frame_recv_start_arg* frame,
                          void* self) {
    of(self).in_data_frame_ = wslay_is_ctrl_frame(frame->opcode) == 0;
  }
  static void take_piece(wslay_event_context_ptr, const wslay_event_on_frame_recv_chunk_arg* piece,
                         void* self) {
    if (of(self).in_data_frame_)
      of(self).call_.receive({reinterpret_cast<const char*>(piece->data), piece->data_length});
  }
  static void end_message(wslay_event_context_ptr, const wslay_event_on_msg_recv_arg*, void* self) {
    auto& call = of(self).call_;
    if (of(self).in_data_frame_ && call.method() != nullptr && !call.method()->on_open)
      call.end_request();
  }

  grpc_exchange& call_;  ///< the connection removes it after this session
  wslay_event_context_ptr frames_ = nullptr;
  std::string head_;
  std::string_view input_;         ///< during `receive`
  std::string* output_ = nullptr;  ///< during `produce`
  std::size_t output_bytes_max_ = 0;
  bool in_data_frame_ = false;
  bool broken_ = false;
};
#endif

}  // namespace

bool is_websocket_upgrade(const http_parser& request) {
  constexpr std::size_t key_bytes = 16;
  if (request.method() != "GET" || request.is_http_1_0() ||
      ::strcasecmp(handshake_field(request, "upgrade").c_str(), "websocket") != 0)
    return false;
  // A browser lets any page open a WebSocket, with its user's certificate, and read the responses.
  const auto origin = handshake_field(request, "origin");
  return (origin.empty() || is_origin_of(origin, handshake_field(request, "host"))) &&
         handshake_field(request, "sec-websocket-version") == "13" &&
         encoding::from_base64(handshake_field(request, "sec-websocket-key")).value_or("").size() ==
             key_bytes;
}

#ifdef QUORATE_WEBSOCKETS
std::unique_ptr<grpc_session> make_websocket_session(grpc_connection& connection, std::string_view target,
                                                     const http_parser& request) {
  return std::make_unique<websocket_session>(connection, target, request);
}
#else
std::unique_ptr<grpc_session> make_websocket_session(grpc_connection&, std::string_view, const http_parser&) {
  return nullptr;
}
#endif

}  // namespace quorate
