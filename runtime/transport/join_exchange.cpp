// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/transport/join_exchange.hpp"

#include "actors/crc32c.hpp"
#include "runtime/base/sockets/ip_address.hpp"
#include "runtime/transport/checksummed_stream.hpp"
#include "runtime/transport/connect.hpp"
#include "runtime/transport/frame.hpp"

#include <poll.h>
#include <unistd.h>

namespace quorate {

namespace {

constexpr std::uint32_t join_response_bytes_max = 4 * 1024 * 1024;

std::string frame_of(operation what, std::uint64_t data, std::string_view payload) {
  return head_text(
             {.operation = what, .payload_bytes = static_cast<std::uint32_t>(payload.size()), .data = data})
      .append(payload);
}

/// A connected socket whose reads and writes block until a deadline.
class blocking_connection {
public:
  /// Takes the socket.
  blocking_connection(int socket, const stream_factory& streams,
                      std::chrono::steady_clock::time_point deadline)
      : socket_(socket), stream_(with_checksums(streams(socket, stream_side::dialled), [] {})),
        deadline_(deadline) {}
  ~blocking_connection() {
    stream_.reset();
    ::close(socket_);
  }
  blocking_connection(const blocking_connection&) = delete;
  blocking_connection& operator=(const blocking_connection&) = delete;

  [[nodiscard]] bool write(std::string bytes) {
    while (!bytes.empty()) {
      const iovec piece{bytes.data(), bytes.size()};
      const auto gone = stream_->write({&piece, 1});
      if (!may_continue_after(gone))
        return false;
      bytes.erase(0, gone.bytes);
    }
    return true;
  }

  /// Reads the next frame. Returns false unless it has this operation and at most this size.
  [[nodiscard]] bool read_frame(operation expected, std::uint32_t bytes_max, frame_head& head,
                                std::string& payload) {
    if (!read(frame_head_bytes, payload))
      return false;
    head = read_frame_head(payload);
    return head.operation == expected && head.payload_bytes <= bytes_max && read(head.payload_bytes, payload);
  }

  [[nodiscard]] bool is_overdue() const { return std::chrono::steady_clock::now() >= deadline_; }

private:
  [[nodiscard]] bool read(std::size_t size, std::string& out) {
    out.resize(size);
    for (std::size_t at = 0; at < size;) {
      const auto got = stream_->read(out.data() + at, size - at);
      if (!may_continue_after(got))
        return false;
      at += got.bytes;
    }
    return true;
  }

  /// Waits only briefly, because TLS may need to write where the caller reads.
  [[nodiscard]] bool may_continue_after(const transfer& result) const {
    constexpr int retry_after_ms = 20;
    pollfd readable{socket_, POLLIN, 0};
    if (result.what == transfer::outcome::would_block)
      ::poll(&readable, 1, retry_after_ms);
    return result.what != transfer::outcome::failed && result.what != transfer::outcome::closed &&
           !is_overdue();
  }

  const int socket_;
  std::unique_ptr<byte_stream> stream_;
  const std::chrono::steady_clock::time_point deadline_;
};

}  // namespace

std::optional<join_request> read_join_request(std::string_view payload, std::uint64_t sum) {
  const auto line = payload.substr(0, payload.find('\n'));
  const auto space = line.find(' ');
  if (crc32c(payload) != sum || line.size() == payload.size() || space == std::string_view::npos)
    return std::nullopt;
  return join_request{std::string{line.substr(0, space)}, std::string{line.substr(space + 1)},
                      std::string{payload.substr(line.size() + 1)}};
}

std::string join_response_frame(const join_response& response) {
  return frame_of(operation::join_reply, response.status, response.body);
}

std::variant<join_response, failure> ask_peer_port(const std::string& address, const stream_factory& streams,
                                                   const join_request& request,
                                                   std::chrono::milliseconds timeout) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  const auto place = split_endpoint(address);
  if (!place)
    return failure{errc::io_failed, "it is not of the form host:port"};
  const auto socket = try_connect(place->first, place->second, timeout, std::atomic<bool>{false});
  if (const auto* failed = std::get_if<failure>(&socket))
    return *failed;
  blocking_connection connection{std::get<int>(socket), streams, deadline};
  const auto payload = request.method + " " + request.target + "\n" + request.body;
  frame_head head;
  std::string body;
  if (connection.write(frame_of(operation::join_query, crc32c(payload), payload)) &&
      connection.read_frame(operation::server_handshake, handshake_bytes_max, head, body) &&
      connection.read_frame(operation::join_reply, join_response_bytes_max, head, body))
    return join_response{static_cast<unsigned>(head.data), std::move(body)};
  return failure{errc::io_failed, connection.is_overdue()
                                      ? "the request timed out"
                                      : "it gave no response, as with other TLS settings"};
}

}  // namespace quorate
