// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/probes/probe_socket.hpp"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>

namespace quorate {

namespace {

/// A frame is its size and a message, or only this bit with a cause.
constexpr std::uint32_t cause_frame_bit = 1U << 31U;

template <class Call>
ssize_t without_interruption(Call call) {
  ssize_t result = 0;
  do
    result = call();
  while (result < 0 && errno == EINTR);
  return result;
}

bool receive_exactly(int descriptor, void* to, std::size_t size) {
  for (auto* at = static_cast<char*>(to); size > 0;) {
    const auto got = without_interruption([&] { return ::recv(descriptor, at, size, MSG_WAITALL); });
    if (got <= 0)
      return false;
    at += got;
    size -= static_cast<std::size_t>(got);
  }
  return true;
}

/// One byte, with room for a descriptor.
struct socket_envelope {
  char byte = 0;
  iovec content{&byte, 1};
  alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(int))> control{};
  msghdr head{nullptr, 0, &content, 1, control.data(), control.size(), 0};
};

}  // namespace

probe_socket& probe_socket::operator=(probe_socket&& other) noexcept {
  std::swap(descriptor_, other.descriptor_);
  return *this;
}

probe_socket::~probe_socket() {
  if (is_valid())
    ::close(descriptor_);
}

std::pair<probe_socket, probe_socket> probe_socket::make_pair() {
  std::array ends{-1, -1};
  ::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data());
  return {probe_socket{ends[0]}, probe_socket{ends[1]}};
}

bool probe_socket::is_readable(std::chrono::milliseconds within) const {
  pollfd wanted{descriptor_, POLLIN, 0};
  return without_interruption([&] { return ::poll(&wanted, 1, static_cast<int>(within.count())); }) != 0;
}

bool probe_socket::send(const google::protobuf::MessageLite& message) const {
  std::string frame(sizeof(std::uint32_t), '\0');
  message.AppendToString(&frame);
  const auto size = static_cast<std::uint32_t>(frame.size() - sizeof(std::uint32_t));
  std::memcpy(frame.data(), &size, sizeof size);
  for (std::string_view rest = frame; !rest.empty();) {
    const auto sent =
        without_interruption([&] { return ::send(descriptor_, rest.data(), rest.size(), MSG_NOSIGNAL); });
    if (sent < 0)
      return false;
    rest.remove_prefix(static_cast<std::size_t>(sent));
  }
  return true;
}

bool probe_socket::receive(google::protobuf::MessageLite& message) {
  std::uint32_t size = 0;
  if (!receive_exactly(descriptor_, &size, sizeof size))
    return false;
  if ((size & cause_frame_bit) != 0) {
    cause_ = static_cast<int>(size & ~cause_frame_bit);
    return false;
  }
  std::string bytes(size, '\0');
  return receive_exactly(descriptor_, bytes.data(), size) && message.ParseFromString(bytes);
}

void probe_socket::send_cause(int cause) const noexcept {
  const auto frame = cause_frame_bit | static_cast<std::uint32_t>(cause);
  ::send(descriptor_, &frame, sizeof frame, MSG_NOSIGNAL);
}

bool probe_socket::send_socket(const probe_socket& passed) const {
  socket_envelope envelope;
  auto* item = CMSG_FIRSTHDR(&envelope.head);
  item->cmsg_len = CMSG_LEN(sizeof(int));
  item->cmsg_level = SOL_SOCKET;
  item->cmsg_type = SCM_RIGHTS;
  std::memcpy(CMSG_DATA(item), &passed.descriptor_, sizeof(int));
  return without_interruption([&] { return ::sendmsg(descriptor_, &envelope.head, MSG_NOSIGNAL); }) == 1;
}

probe_socket probe_socket::receive_socket() const {
  socket_envelope envelope;
  auto passed = -1;
  if (without_interruption([&] { return ::recvmsg(descriptor_, &envelope.head, MSG_CMSG_CLOEXEC); }) == 1)
    if (const auto* item = CMSG_FIRSTHDR(&envelope.head))
      std::memcpy(&passed, CMSG_DATA(item), sizeof passed);
  return probe_socket{passed};
}

}  // namespace quorate
