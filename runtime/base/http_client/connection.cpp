// SPDX-License-Identifier: BSD-3-Clause
// Beast parses the responses. The socket is driven with poll, which works with every byte_stream and spares
// each build the compilation of Asio's event loop.
#include "runtime/base/http_client/connection.hpp"

#include "runtime/base/http_client/client_tls.hpp"
#include "runtime/base/sockets/ip_address.hpp"
#include "runtime/base/sockets/name_lookup.hpp"

#include <boost/beast/http/basic_parser.hpp>

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <limits>
#include <optional>

namespace quorate::http_client {

namespace {

namespace beast = boost::beast;
using std::chrono::milliseconds;
using std::chrono::steady_clock;

constexpr std::uint32_t header_bytes_max = 64 * 1024;
/// A body up to this size shares a write with the head. A larger one is not copied.
constexpr std::size_t joined_body_bytes_max = std::size_t{64} * 1024;

/// Ends a call from any depth; connection::send returns the error.
struct aborted : std::exception {
  aborted(error::kind cause, std::string message, bool is_absent = false)
      : reason{cause, false, std::move(message), is_absent} {}
  error reason;
};

milliseconds time_until(steady_clock::time_point deadline) {
  return std::clamp(std::chrono::ceil<milliseconds>(deadline - steady_clock::now()), milliseconds{0},
                    milliseconds{std::numeric_limits<int>::max()});
}

std::string serialized_head(const request& what, const address& server) {
  const auto check = [](const std::string& text, std::string_view forbidden, const std::string& part) {
    if (text.find_first_of(forbidden) != std::string::npos || text.contains('\0'))
      throw aborted{error::kind::protocol, "the request's " + part + " contains an invalid character"};
  };
  check(what.method + what.target, " \r\n", "target");
  auto out = what.method + " " + what.target + " HTTP/1.1\r\n";
  if (!what.fields.contains("host"))
    out += "Host: " + server.text() + "\r\n";
  for (const auto& [name, value] : what.fields) {
    check(name + value, "\r\n", "header " + name);
    out.append(name).append(": ").append(value).append("\r\n");
  }
  if (!what.body.empty() || (what.method != "GET" && what.method != "HEAD"))
    out += "Content-Length: " + std::to_string(what.body.size()) + "\r\n";
  return out.append("\r\n");
}

/// Collects the head and the decoded body of one response.
class response_parser final : public beast::http::basic_parser<false> {
public:
  explicit response_parser(bool head_only) {
    header_limit(header_bytes_max);
    body_limit(std::numeric_limits<std::uint64_t>::max());
    skip(head_only);
  }

  /// Consumes as much of `input` as can be parsed.
  void consume(std::string& input) {
    std::size_t used = 0;
    for (beast::error_code failed; used < input.size() && !is_done() && !failed;) {
      used += put(boost::asio::const_buffer{input.data() + used, input.size() - used}, failed);
      if (failed && failed != beast::http::error::need_more)
        throw aborted{error::kind::protocol, "the response is not valid HTTP (" + failed.message() +
                                                 "): check that this is a node's HTTP port"};
    }
    input.erase(0, used);
  }

  response parsed;

private:
  using text = beast::string_view;
  using code = beast::error_code;

  void on_response_impl(int status, text, int, code&) override {
    parsed.status = static_cast<unsigned>(status);
  }
  void on_field_impl(beast::http::field, text name, text value, code&) override {
    std::string lower{name.data(), name.size()};
    std::ranges::transform(lower, lower.begin(), [](unsigned char c) { return std::tolower(c); });
    parsed.fields[lower].assign(value.data(), value.size());
  }
  /// Recent versions of Beast call this for trailers; older ones call `on_field_impl`.
  [[maybe_unused]] void on_trailer_field_impl(beast::http::field field, text name, text value, code& failed) {
    on_field_impl(field, name, value, failed);
  }
  std::size_t on_body_impl(text body, code&) override {
    parsed.body.append(body.data(), body.size());
    return body.size();
  }
  std::size_t on_chunk_body_impl(std::uint64_t, text body, code& failed) override {
    return on_body_impl(body, failed);
  }
  void on_request_impl(beast::http::verb, text, text, int, code&) override {}
  void on_header_impl(code&) override {}
  void on_body_init_impl(const boost::optional<std::uint64_t>&, code&) override {}
  void on_chunk_header_impl(std::uint64_t, text, code&) override {}
  void on_finish_impl(code&) override {}
};

aborted tls_expected() {
  return {error::kind::tls, "the server speaks HTTPS only, and the request was plain HTTP: specify the "
                            "cluster's CA, as certs/curl.conf does"};
}

/// Recognizes the replies of a node and of nginx to plain HTTP on a TLS port.
bool asks_for_tls(const response& r) {
  return r.status == 400 && (r.body.contains(R"("error":"tls_required")") ||
                             r.body.contains("plain HTTP request was sent to HTTPS port"));
}

}  // namespace

/// One open socket. Its functions throw `aborted`.
class connection::channel {
public:
  channel() = default;
  channel(const channel&) = delete;
  channel& operator=(const channel&) = delete;
  ~channel() { close_socket(); }

  void open(const connection& owner, const limits& within) {
    const auto deadline = std::min(within.deadline, steady_clock::now() + within.connect);
    connect(owner.server_, deadline, within);
    if (owner.tls_) {
      auto secure = owner.tls_->open(socket_, owner.server_.host);
      secure_ = secure.get();
      stream_ = std::move(secure);
    } else {
      stream_ = owner.streams_(socket_, stream_side::dialled);
    }
    while (!stream_->ready()) {
      const auto got = read_some();
      if (got == transfer::outcome::closed || got == transfer::outcome::failed)
        throw lost("the server closed the connection during the TLS handshake: check that it uses TLS");
      if (!stream_->ready() && !wait(POLLIN, deadline, within))
        throw aborted{error::kind::timeout, "timeout in the TLS handshake"};
    }
  }

  /// False if the server has closed the idle connection.
  [[nodiscard]] bool reusable() { return input_.empty() && read_some() == transfer::outcome::would_block; }

  /// Stops early if the server responds or closes first: the reason is then read as the response.
  void write(std::string_view bytes, const limits& within) {
    while (!bytes.empty()) {
      const iovec piece{const_cast<char*>(bytes.data()), bytes.size()};
      const auto sent = stream_->write({&piece, 1});
      bytes.remove_prefix(sent.bytes);
      if (sent.what == transfer::outcome::moved)
        continue;
      if (sent.what != transfer::outcome::would_block || read_some() != transfer::outcome::would_block)
        break;
      wait_for_activity(POLLIN | POLLOUT, within);
    }
    keep_alive = bytes.empty();
  }

  [[nodiscard]] response read(bool head_only, limits within, const body_sink& sink) {
    response_parser parser{head_only};
    auto& out = parser.parsed;
    for (auto streaming = false;;) {
      // A TLS alert.
      if (!parser.got_some() && input_.starts_with("\x15\x03"))
        throw tls_expected();
      parser.consume(input_);
      if (!streaming && sink.data && parser.is_header_done() && out.status / 100 == 2) {
        streaming = true;
        if (sink.begin)
          sink.begin(out, within);
      }
      if (streaming && !out.body.empty()) {
        const auto more = sink.data(out.body);
        out.body.clear();
        if (!more)
          break;
      }
      if (out.body.size() > within.body_bytes_max || input_.size() > header_bytes_max)
        throw aborted{error::kind::protocol,
                      "the response is larger than " + std::to_string(within.body_bytes_max) + " bytes"};
      if (parser.is_done())
        break;
      if (receive(within))
        continue;
      if (!parser.is_header_done() || !parser.need_eof() || parser.chunked() || parser.content_length())
        throw lost(parser.got_some() ? "the connection was closed before the end of the response"
                                     : "the connection was closed without a response");
      break;
    }
    keep_alive = keep_alive && parser.is_done() && parser.keep_alive();
    if (secure_ == nullptr && asks_for_tls(out))
      throw tls_expected();
    return std::move(out);
  }

  bool keep_alive = false;

private:
  void close_socket() {
    stream_.reset();
    if (socket_ >= 0)
      ::close(socket_);
    socket_ = -1;
  }

  void connect(const address& server, steady_clock::time_point deadline, const limits& within) {
    // RFC 6761 reserves these names for the loopback addresses.
    const auto found = server.host == "localhost" || server.host.ends_with(".localhost")
                           ? host_addresses{std::vector<std::string>{"127.0.0.1", "::1"}}
                           : system_lookup().find(server.host, time_until(deadline));
    if (const auto* unknown = std::get_if<failure>(&found))
      throw aborted{error::kind::network, server.host + " " + unknown->message,
                    unknown->code == errc::io_failed};
    const auto& candidates = std::get<std::vector<std::string>>(found);
    auto first_error = 0;
    for (auto left = std::min(candidates.size(), name_lookup::addresses_max), i = std::size_t{0}; left > 0;
         --left, ++i) {
      // An address that drops packets leaves time for the others.
      const auto share = time_until(deadline) / static_cast<int>(left);
      const auto failed = try_address(candidates[i], server.port, steady_clock::now() + share, within);
      if (failed == 0)
        return;
      first_error = first_error == 0 ? failed : first_error;
    }
    throw aborted{first_error == ETIMEDOUT ? error::kind::timeout : error::kind::network,
                  std::strerror(first_error), first_error == ECONNREFUSED};
  }

  /// Returns 0 or an errno value.
  int try_address(const std::string& ip, std::uint16_t port, steady_clock::time_point deadline,
                  const limits& within) {
    close_socket();
    const auto target = socket_address::of(ip, port);
    if (!target)
      return EINVAL;
    socket_ = ::socket(target->family(), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (socket_ < 0 || (::connect(socket_, target->get(), target->size()) != 0 && errno != EINPROGRESS))
      return errno;
    if (!wait(POLLOUT, deadline, within))
      return ETIMEDOUT;
    int value = 1;
    socklen_t size = sizeof value;
    ::setsockopt(socket_, IPPROTO_TCP, TCP_NODELAY, &value, size);
    return ::getsockopt(socket_, SOL_SOCKET, SO_ERROR, &value, &size) == 0 ? value : errno;
  }

  /// Returns false at the deadline.
  [[nodiscard]] bool wait(short events, steady_clock::time_point deadline, const limits& within) const {
    for (;;) {
      std::array<pollfd, 2> watched{{{socket_, events, 0}, {within.cancel_descriptor, POLLIN, 0}}};
      const auto ready =
          ::poll(watched.data(), watched.size(), static_cast<int>(time_until(deadline).count()));
      if (watched[1].revents != 0)
        throw aborted{error::kind::cancelled, "the request was cancelled"};
      if (ready >= 0)
        return ready > 0;
      if (errno != EINTR)
        throw aborted{error::kind::network, std::strerror(errno)};
    }
  }

  void wait_for_activity(short events, const limits& within) const {
    if (!wait(events, std::min(within.deadline, steady_clock::now() + within.inactivity), within))
      throw aborted{error::kind::timeout, "timeout while waiting for the response"};
  }

  transfer::outcome read_some() {
    std::array<char, std::size_t{64} * 1024> part;
    const auto got = stream_->read(part.data(), part.size());
    input_.append(part.data(), got.bytes);
    return got.what;
  }

  /// Waits for more input. Returns false at its end.
  bool receive(const limits& within) {
    // A server that never pauses must not outlast the deadline or a cancellation.
    if (steady_clock::now() >= within.deadline)
      throw aborted{error::kind::timeout, "timeout while waiting for the response"};
    if (within.cancel_descriptor >= 0)
      static_cast<void>(wait(POLLIN, steady_clock::now(), within));
    auto got = read_some();
    for (; got == transfer::outcome::would_block; got = read_some())
      wait_for_activity(POLLIN, within);
    if (got == transfer::outcome::failed)
      throw lost("the connection was lost before the end of the response");
    return got == transfer::outcome::moved;
  }

  [[nodiscard]] aborted lost(const std::string& otherwise) const {
    const auto rejection = secure_ == nullptr ? std::string{} : secure_->rejection();
    auto result =
        rejection.empty() ? aborted{error::kind::network, otherwise} : aborted{error::kind::tls, rejection};
    result.reason.is_plain_http = rejection == plain_http_server;
    return result;
  }

  int socket_ = -1;
  std::unique_ptr<byte_stream> stream_;
  const explained_stream* secure_ = nullptr;  ///< `stream_`, if it comes from client_tls
  std::string input_;                         ///< received and not yet parsed
};

connection::connection(address server, std::shared_ptr<const client_tls> tls)
    : server_(std::move(server)), tls_(std::move(tls)) {}

connection::connection(address server, stream_factory streams)
    : server_(std::move(server)), streams_(std::move(streams)) {}

connection::~connection() = default;
connection::connection(connection&&) noexcept = default;
connection& connection::operator=(connection&&) noexcept = default;

void connection::close() {
  channel_.reset();
}

result connection::send(const request& what, const limits& within, const body_sink& sink) {
  // Owned here during the call, so that every failure closes it.
  auto open = std::move(channel_);
  auto sent = false;
  try {
    const auto is_joined = what.body.size() <= joined_body_bytes_max;
    const auto bytes = serialized_head(what, server_) + (is_joined ? what.body : "");
    if (!open || !open->reusable()) {
      open = std::make_unique<channel>();
      open->open(*this, within);
    }
    sent = true;
    open->write(bytes, within);
    if (!is_joined && open->keep_alive)
      open->write(what.body, within);
    auto out = open->read(what.method == "HEAD", within, sink);
    // Interim responses, such as 103 from a proxy.
    while (out.status / 100 == 1)
      out = open->read(what.method == "HEAD", within, sink);
    if (open->keep_alive)
      channel_ = std::move(open);
    return out;
  } catch (aborted& e) {
    e.reason.outcome_unknown = sent && e.reason.cause != error::kind::tls;
    return std::move(e.reason);
  }
}

}  // namespace quorate::http_client
