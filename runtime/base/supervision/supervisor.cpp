// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/supervision/supervisor.hpp"

#include <csignal>
#include <cstddef>
#include <cstdlib>

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

namespace quorate {

bool is_stop_pending() {
  sigset_t pending;
  return sigpending(&pending) == 0 &&
         (sigismember(&pending, SIGTERM) == 1 || sigismember(&pending, SIGINT) == 1);
}

bool sleep_unless_stopped(std::chrono::nanoseconds time) {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(time);
  const timespec limit{seconds.count(), (time - seconds).count()};
  return sigtimedwait(&signals, nullptr, &limit) < 0;
}

void tell_supervisor(std::string_view state) {
  const auto* given = std::getenv("NOTIFY_SOCKET");
  const std::string_view path{given == nullptr ? "" : given};
  sockaddr_un to{};
  if (path.size() < 2 || path.size() >= sizeof(to.sun_path))
    return;
  to.sun_family = AF_UNIX;
  path.copy(to.sun_path, path.size());
  // A name that is no file begins with a byte that cannot stand in a variable.
  if (path.front() == '@')
    to.sun_path[0] = '\0';
  const auto socket = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (socket < 0)
    return;
  const auto length = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size());
  // Who does not listen does not want to know.
  static_cast<void>(::sendto(socket, state.data(), state.size(), MSG_NOSIGNAL,
                             reinterpret_cast<const sockaddr*>(&to), length));
  ::close(socket);
}

}  // namespace quorate
