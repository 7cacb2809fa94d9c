// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/sockets/refusals.hpp"

#include <netdb.h>
#include <sys/socket.h>

#include <array>
#include <utility>

namespace quorate {

void refusals::add(const std::string& address, const std::string& why) {
  auto line = "refused a connection from " + address + ": " + why;
  const std::lock_guard lock{mutex_};
  const auto now = clock::now();
  const auto found = kinds_.find(line);
  if (found == kinds_.end()) {
    if (kinds_.size() >= kinds_max)
      std::erase_if(kinds_, [&](const auto& k) { return k.second.said + repeat_after < now; });
    if (kinds_.size() >= kinds_max)
      return;
    kinds_.emplace(line, kind{now, 0});
    say_(line);
  } else if (now < found->second.said + repeat_after) {
    ++found->second.unsaid;
  } else {
    const auto like = std::exchange(found->second.unsaid, 0);
    found->second.said = now;
    say_(like == 0 ? line : line + " (and " + std::to_string(like) + " more like it)");
  }
}

std::string address_behind(int socket) {
  sockaddr_storage address{};
  socklen_t size = sizeof(address);
  std::array<char, NI_MAXHOST> text{};
  const auto known = ::getpeername(socket, reinterpret_cast<sockaddr*>(&address), &size) == 0 &&
                     (address.ss_family == AF_INET || address.ss_family == AF_INET6) &&
                     ::getnameinfo(reinterpret_cast<const sockaddr*>(&address), size, text.data(),
                                   text.size(), nullptr, 0, NI_NUMERICHOST) == 0;
  return known ? text.data() : "a closed connection";
}

}  // namespace quorate
