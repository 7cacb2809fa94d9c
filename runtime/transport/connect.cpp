// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/transport/connect.hpp"

#include "runtime/base/sockets/ip_address.hpp"
#include "runtime/base/sockets/name_lookup.hpp"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <system_error>

namespace quorate {

namespace {

/// The next attempt gets what comes later.
constexpr std::chrono::milliseconds lookup_timeout{1'000};
constexpr std::chrono::milliseconds cancel_check_every{100};

/// Returns 0 or an errno value.
int connect_within(int fd, const socket_address& address, std::chrono::milliseconds timeout,
                   const std::atomic<bool>& cancelled) {
  if (::connect(fd, address.get(), address.size()) == 0)
    return 0;
  if (errno != EINPROGRESS)
    return errno;
  for (auto left = timeout; left.count() > 0 && !cancelled; left -= cancel_check_every) {
    pollfd wait{fd, POLLOUT, 0};
    if (::poll(&wait, 1, static_cast<int>(std::min(left, cancel_check_every).count())) != 1)
      continue;
    int error = 0;
    socklen_t length = sizeof(error);
    return ::getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &length) == 0 ? error : errno;
  }
  return ETIMEDOUT;
}

}  // namespace

std::variant<int, failure> try_connect(const std::string& host, std::uint16_t port,
                                       std::chrono::milliseconds timeout,
                                       const std::atomic<bool>& cancelled) {
  const auto found = system_lookup().find(host, lookup_timeout);
  if (const auto* failed = std::get_if<failure>(&found))
    return failure{errc::io_failed, host + " " + failed->message};
  const auto& addresses = std::get<std::vector<std::string>>(found);
  auto error = EAFNOSUPPORT;
  for (std::size_t i = 0; i < addresses.size() && i < name_lookup::addresses_max; ++i) {
    const auto at = socket_address::of(addresses[i], port);
    if (!at)
      continue;
    const int fd = ::socket(at->family(), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    error = fd < 0 ? errno : connect_within(fd, *at, timeout, cancelled);
    if (error == 0)
      return fd;
    if (fd >= 0)
      ::close(fd);
  }
  return failure{errc::io_failed, std::generic_category().message(error)};
}

int connect_to(const std::string& host, std::uint16_t port, std::chrono::milliseconds timeout) {
  const auto result = try_connect(host, port, timeout, std::atomic<bool>{false});
  return std::holds_alternative<int>(result) ? std::get<int>(result) : -1;
}

}  // namespace quorate
