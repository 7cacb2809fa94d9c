// SPDX-License-Identifier: BSD-3-Clause
#include "tests/bench/peers/socket_set.hpp"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <span>
#include <system_error>
#include <utility>

namespace quorate::bench {

namespace {

template <class Result>
Result checked_call(Result result, const char* call) {
  if (result < 0)
    throw std::system_error{errno, std::generic_category(), call};
  return result;
}

}  // namespace

socket_set::descriptor::descriptor(int number) : number_(checked_call(number, "opening a descriptor")) {}

socket_set::descriptor::descriptor(descriptor&& other) noexcept : number_(std::exchange(other.number_, -1)) {}

socket_set::descriptor::~descriptor() {
  if (number_ >= 0)
    ::close(number_);
}

socket_set::socket_set(const std::vector<std::uint16_t>& ports, std::size_t count, parser parse)
    : epoll_(::epoll_create1(EPOLL_CLOEXEC)), parse_(std::move(parse)) {
  for (std::size_t connection = 0; connection < count; ++connection) {
    sockets_.push_back({descriptor{::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)}});
    const auto socket = sockets_.back().socket.number();
    const int enabled = 1;
    checked_call(::setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &enabled, sizeof enabled), "setsockopt");
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    address.sin_port = htons(ports[connection % ports.size()]);
    checked_call(::connect(socket, reinterpret_cast<const sockaddr*>(&address), sizeof address), "connect");
    epoll_event event{.events = EPOLLIN, .data = {.u64 = connection}};
    checked_call(::epoll_ctl(epoll_.number(), EPOLL_CTL_ADD, socket, &event), "epoll_ctl");
  }
}

void socket_set::send(std::size_t connection, std::string_view bytes) {
  auto& output = sockets_[connection].output;
  if (output.empty())
    with_output_.push_back(connection);
  output.append(bytes);
}

void socket_set::poll() {
  // Writes may block, which cannot deadlock: the responses to all requests in flight fit into a socket's buffer.
  for (const auto connection : with_output_) {
    auto& [socket, input, output] = sockets_[connection];
    while (!output.empty()) {
      const auto sent = ::send(socket.number(), output.data(), output.size(), MSG_NOSIGNAL);
      output.erase(0, static_cast<std::size_t>(checked_call(sent, "send")));
    }
  }
  with_output_.clear();
  std::array<epoll_event, 256> events;
  const auto ready = ::epoll_wait(epoll_.number(), events.data(), static_cast<int>(events.size()), 10);
  if (ready < 0 && errno == EINTR)
    return;
  for (const auto& event :
       std::span{events}.first(static_cast<std::size_t>(checked_call(ready, "epoll_wait"))))
    receive(event.data.u64);
}

void socket_set::receive(std::size_t connection) {
  auto& [socket, input, output] = sockets_[connection];
  std::array<char, 65'536> buffer;
  const auto received = checked_call(::recv(socket.number(), buffer.data(), buffer.size(), 0), "recv");
  if (received == 0)
    throw std::runtime_error{"the server has closed a connection"};
  input.append(buffer.data(), static_cast<std::size_t>(received));
  std::size_t parsed = 0;
  while (const auto size = parse_(connection, std::string_view{input}.substr(parsed)))
    parsed += size;
  input.erase(0, parsed);
}

}  // namespace quorate::bench
