// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/sockets/socket_poll.hpp"

#include <sys/epoll.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <system_error>

namespace quorate {

socket_poll::socket_poll() : descriptor_(::epoll_create1(EPOLL_CLOEXEC)) {
  if (descriptor_ < 0)
    throw std::system_error{errno, std::generic_category(), "epoll_create1"};
}

socket_poll::~socket_poll() {
  ::close(descriptor_);
}

bool socket_poll::add(int socket, void* whose) {
  epoll_event nothing{};
  nothing.data.ptr = whose;
  return ::epoll_ctl(descriptor_, EPOLL_CTL_ADD, socket, &nothing) == 0;
}

bool socket_poll::add_wakeup(int counter, void* whose) {
  epoll_event written{EPOLLIN | EPOLLET, {whose}};
  return ::epoll_ctl(descriptor_, EPOLL_CTL_ADD, counter, &written) == 0;
}

void socket_poll::change(int socket, void* whose, bool reads, bool writes) {
  epoll_event wanted{};
  wanted.events = (reads ? EPOLLIN : 0U) | (writes ? EPOLLOUT : 0U);
  wanted.data.ptr = whose;
  ::epoll_ctl(descriptor_, EPOLL_CTL_MOD, socket, &wanted);
}

void socket_poll::remove(int socket) {
  ::epoll_ctl(descriptor_, EPOLL_CTL_DEL, socket, nullptr);
}

std::size_t socket_poll::take(std::span<event, events_max> ready) {
  return wait(ready, std::chrono::milliseconds{0});
}

std::size_t socket_poll::wait(std::span<event, events_max> ready, std::chrono::milliseconds timeout) {
  std::array<epoll_event, events_max> found;
  const auto count = std::max(::epoll_wait(descriptor_, found.data(), static_cast<int>(found.size()),
                                           static_cast<int>(timeout.count())),
                              0);
  std::transform(found.begin(), found.begin() + count, ready.begin(), [](const epoll_event& e) {
    return event{e.data.ptr, (e.events & EPOLLIN) != 0, (e.events & EPOLLOUT) != 0,
                 (e.events & (EPOLLERR | EPOLLHUP)) != 0};
  });
  return static_cast<std::size_t>(count);
}

}  // namespace quorate
