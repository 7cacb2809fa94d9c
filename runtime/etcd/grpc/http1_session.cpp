// SPDX-License-Identifier: BSD-3-Clause
// HTTP/1.1 for the JSON gateway and the plain endpoints: one request at a time, whose body and response may
// both be streams.
#include "runtime/etcd/grpc/grpc_connection.hpp"
#include "runtime/etcd/grpc/grpc_json.hpp"
#include "runtime/etcd/grpc/grpc_loop.hpp"
#include "runtime/etcd/grpc/grpc_session.hpp"
#include "runtime/etcd/grpc/websocket_session.hpp"
#include "runtime/ports/http/http_date.hpp"
#include "runtime/ports/http/http_output.hpp"
#include "runtime/ports/http/http_parser.hpp"

namespace quorate {

namespace {

/// Reading goes on up to here while a request waits, because only a read shows that the client has left.
constexpr std::size_t unparsed_bytes_max = 16 * 1024;

class http1_session final : public grpc_session {
public:
  explicit http1_session(grpc_connection& connection)
      : connection_(connection),
        parser_(connection.loop().options().header_bytes_max, http_parser::streamed{}) {}
  ~http1_session() override { count_unparsed(0); }
  http1_session(const http1_session&) = delete;
  http1_session& operator=(const http1_session&) = delete;

  void receive(std::string_view bytes) override {
    if (websocket_)
      return websocket_->receive(bytes);
    if (finished_ || rejected_)
      return;
    auto held = std::exchange(unparsed_, {});
    if (!held.empty())
      bytes = held.append(bytes);
    put_aside_ = !can_parse();
    if (!put_aside_ && !bytes.empty())
      parse(bytes);
    unparsed_ = bytes;
    count_unparsed(unparsed_.size());
  }

  [[nodiscard]] bool wants_input() const override {
    return websocket_ ? websocket_->wants_input() : !put_aside_ || unparsed_.size() < unparsed_bytes_max;
  }
  [[nodiscard]] bool can_resume() const override {
    return put_aside_ && !unparsed_.empty() && !finished_ && !rejected_ && can_parse();
  }

  void call_changed(grpc_exchange&) override {}

  void produce(std::string& out, std::size_t bytes_max) override {
    if (websocket_)
      return websocket_->produce(out, bytes_max);
    if (bytes_max == 0 || finished_)
      return;
    out += std::exchange(own_output_, {});
    if (call_ && !response_done_ && call_->has_head())
      produce_response(out, bytes_max);
    if (call_ && response_done_ && (request_done_ || last_))
      end_call();
    // The rest of a request that has been answered is read and dropped, but not for ever.
    if (call_ && response_done_ && !std::exchange(discarding_, true))
      connection_.close_after(connection_.loop().options().body_timeout);
    finished_ = last_ && !call_;
  }

  [[nodiscard]] std::size_t queued_bytes() const override {
    return websocket_ ? websocket_->queued_bytes() : 0;
  }
  [[nodiscard]] std::size_t memory_bytes() const override {
    // The parser keeps its largest header, in up to three copies, and a piece of the body.
    constexpr std::size_t parser_bytes = 4 * 1024;
    const auto header_bytes =
        std::min<std::size_t>(connection_.received_bytes(), connection_.loop().options().header_bytes_max);
    return (websocket_ ? websocket_->memory_bytes() : 0) + parser_bytes + 3 * header_bytes +
           parser_.all_fields().capacity() * sizeof(http_parser::field_list::value_type);
  }

  void drain() override { last_ = true; }
  [[nodiscard]] bool finished() const override { return websocket_ ? websocket_->finished() : finished_; }

private:
  [[nodiscard]] bool can_parse() const { return !call_ || (!request_done_ && call_->accepts_input()); }

  void count_unparsed(std::size_t bytes) {
    connection_.input_account().update(unparsed_share_, bytes, connection_.loop().now());
  }

  void parse(std::string_view& bytes) {
    const auto progress = parser_.feed(bytes);
    if (progress == http_parser::progress::failed)
      return reject(parser_.failure().status);
    if (!parser_.has_header()) {
      if (parser_.in_request() && !std::exchange(in_header_, true))
        connection_.close_after(connection_.loop().options().header_timeout);
      return;
    }
    if (!call_ && progress == http_parser::progress::complete && begin_websocket())
      return websocket_ ? websocket_->receive(std::exchange(bytes, {}))
                        : reject(501, "this node was built without wslay, so it has no WebSockets; use POST");
    if (!call_)
      begin_call();
    call_->receive(parser_.body());
    parser_.clear_body();
    if (progress != http_parser::progress::complete)
      return;
    request_done_ = put_aside_ = true;
    call_->end_request();
  }

  [[nodiscard]] bool begin_websocket() {
    const auto target = origin_form(parser_.target());
    if (!is_websocket_upgrade(parser_) || !connection_.peer()->may_call_methods ||
        !connection_.loop().routes().find(target.substr(0, target.find('?'))).json)
      return false;
    connection_.keep_open();
    websocket_ = make_websocket_session(connection_, target, parser_);
    return true;
  }

  void begin_call() {
    in_header_ = false;
    connection_.keep_open();
    is_http_1_0_ = parser_.is_http_1_0();
    last_ = last_ || is_http_1_0_ || !parser_.keep_alive();
    if (parser_.take_wish_to_continue())
      own_output_ = "HTTP/1.1 100 Continue\r\n\r\n";
    call_ = &connection_.add_call(is_http_1_0_ ? grpc_exchange::carrier::http1_until_close
                                               : grpc_exchange::carrier::http1_chunks);
    call_->add_header(":method", parser_.method());
    call_->add_header(":path", origin_form(parser_.target()));
    for (const auto& [name, value] : parser_.all_fields())
      call_->add_header(name, value);
    call_->end_headers();
  }

  /// Removes "http://host" from a target that a client has meant for a proxy.
  static std::string_view origin_form(std::string_view target) {
    const auto scheme_end = target.starts_with('/') ? std::string_view::npos : target.find("://");
    if (scheme_end == std::string_view::npos)
      return target;
    return target.substr(std::min(target.find('/', scheme_end + 3), target.size()));
  }

  /// The rest of the connection's input cannot be interpreted.
  void reject(unsigned http_status,
              std::string_view message = "the request is not valid HTTP/1.1, or its header is too large") {
    rejected_ = last_ = true;
    if (call_)
      return call_->cancel(grpc_code::invalid_argument, message);
    const auto body = json_call_error(grpc_code::invalid_argument, message);
    append_head(own_output_, http_status, "application/json");
    own_output_.append("Content-Length: ")
        .append(std::to_string(body.size()))
        .append("\r\n\r\n")
        .append(body);
  }

  void append_head(std::string& out, unsigned http_status, std::string_view content_type) {
    date_.refresh();
    out.append(status_line(http_status)).append("Date: ").append(date_.text());
    out.append("\r\nContent-Type: ").append(content_type).append("\r\nX-Content-Type-Options: nosniff\r\n");
    if (last_)
      out.append("Connection: close\r\n");
  }

  void produce_response(std::string& out, std::size_t bytes_max) {
    const auto chunked = call_->streams() && !is_http_1_0_;
    if (!std::exchange(call_->transport.head_sent, true)) {
      last_ = last_ || call_->is_overdue();
      append_head(out, call_->http_status(), call_->content_type());
      if (const auto allowed = call_->allowed_methods(); !allowed.empty())
        out.append("Allow: ").append(allowed).append("\r\n");
      if (chunked)
        out.append("Transfer-Encoding: chunked\r\n");
      if (!call_->streams())
        out.append("Content-Length: ").append(std::to_string(call_->output().size())).append("\r\n");
      out.append("\r\n");
    }
    const auto piece = call_->is_head_request() ? call_->output() : call_->output().substr(0, bytes_max);
    if (!call_->is_head_request())
      out.append(piece);
    call_->take_output(piece.size());
    response_done_ = call_->is_answered() && call_->output().empty();
    if (response_done_ && chunked)
      out.append("0\r\n\r\n");
  }

  void end_call() {
    connection_.remove_call(*std::exchange(call_, nullptr));
    request_done_ = response_done_ = false;
    if (std::exchange(discarding_, false))
      connection_.keep_open();
    parser_.next();
  }

  grpc_connection& connection_;
  http_parser parser_;
  http_date date_;
  std::unique_ptr<grpc_session> websocket_;  ///< takes over after an upgrade
  std::string unparsed_;
  std::size_t unparsed_share_ = 0;
  std::string own_output_;         ///< comes before the call's response
  grpc_exchange* call_ = nullptr;  ///< until both its request and its response are complete
  bool put_aside_ = false;         ///< the parser has not seen `unparsed_`
  bool in_header_ = false;
  bool is_http_1_0_ = false;
  bool request_done_ = false;
  bool response_done_ = false;
  bool discarding_ = false;
  bool rejected_ = false;
  bool last_ = false;  ///< no request follows the current one
  bool finished_ = false;
};

}  // namespace

std::unique_ptr<grpc_session> make_http1_session(grpc_connection& connection) {
  return std::make_unique<http1_session>(connection);
}

}  // namespace quorate
