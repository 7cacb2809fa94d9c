// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/sockets/byte_stream.hpp"

#include <sys/socket.h>

#include <cerrno>

namespace quorate {

namespace {

/// Of what a system call has returned; 0 bytes are no end.
transfer result_of(ssize_t returned) {
  using enum transfer::outcome;
  if (returned >= 0)
    return {moved, static_cast<std::size_t>(returned)};
  return {errno == EAGAIN || errno == EINTR ? would_block : failed};
}

/// Drops its TLS stream, which has read nothing by then, if the first byte is not that of a handshake.
class tls_or_plain_stream final : public byte_stream {
public:
  tls_or_plain_stream(int descriptor, std::unique_ptr<byte_stream> tls)
      : descriptor_(descriptor), inner_(std::move(tls)) {}

  transfer read(char* to, std::size_t size) override {
    constexpr char handshake_record = 22;
    if (!is_decided_) {
      char first = 0;
      const auto peeked = result_of(::recv(descriptor_, &first, 1, MSG_PEEK | MSG_DONTWAIT));
      if (peeked.what != transfer::outcome::moved)
        return peeked;
      is_decided_ = true;
      if (first != handshake_record)
        inner_ = std::make_unique<plain_stream>(descriptor_);
    }
    return inner_->read(to, size);
  }
  transfer write(std::span<const iovec> pieces) override { return inner_->write(pieces); }
  bool finish() override { return inner_->finish(); }
  void abort() override { inner_->abort(); }
  [[nodiscard]] bool ready() const override { return inner_->ready(); }
  bool holds() override { return inner_->holds(); }
  [[nodiscard]] std::string_view principal() const override { return inner_->principal(); }
  [[nodiscard]] const certificate_facts& certificate() const override { return inner_->certificate(); }
  void allow_abrupt_end() override { inner_->allow_abrupt_end(); }

private:
  int descriptor_;
  std::unique_ptr<byte_stream> inner_;
  bool is_decided_ = false;
};

}  // namespace

transfer plain_stream::read(char* to, std::size_t size) {
  const auto got = ::recv(descriptor_, to, size, MSG_DONTWAIT);
  if (got == 0)
    return {transfer::outcome::closed};
  return result_of(got);
}

transfer plain_stream::write(std::span<const iovec> pieces) {
  msghdr message{};
  message.msg_iov = const_cast<iovec*>(pieces.data());  // the system only reads it
  message.msg_iovlen = pieces.size();
  return result_of(::sendmsg(descriptor_, &message, MSG_DONTWAIT | MSG_NOSIGNAL));
}

bool plain_stream::finish() {
  return ::shutdown(descriptor_, SHUT_WR) == 0;
}

void plain_stream::abort() {
  ::shutdown(descriptor_, SHUT_RDWR);
}

std::unique_ptr<byte_stream> plain_streams(int descriptor, stream_side) {
  return std::make_unique<plain_stream>(descriptor);
}

stream_factory tls_or_plain_streams(stream_factory tls) {
  return [tls = std::move(tls)](int descriptor, stream_side side) {
    return std::make_unique<tls_or_plain_stream>(descriptor, tls(descriptor, side));
  };
}

}  // namespace quorate
