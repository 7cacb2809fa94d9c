// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/transport/dial.hpp"

#include "runtime/sockets/ip_address.hpp"
#include "runtime/transport/connect.hpp"
#include "runtime/transport/messages.hpp"

#include <caf/actor_system.hpp>

namespace quorate {

namespace {

using std::chrono::milliseconds;

constexpr milliseconds connect_timeout{500};
constexpr milliseconds dial_timeout{2'000};  // CAF's own handshake

}  // namespace

std::variant<caf::strong_actor_ptr, failure> dial_peer(caf::actor_system& system, transport_guard& guard,
                                                       const std::string& host, std::uint16_t port) {
  const auto where = endpoint(host, port);
  // CAF's own way to connect blocks its one middleman actor, so the connection is made here.
  const auto socket = connect_to(host, port, connect_timeout);
  if (socket < 0)
    return failure{errc::io_failed, "no response from " + where};
  std::set<std::string> interface;
  auto handshake = guard.shake_hands(socket, port, dial_timeout, interface);
  if (!handshake || !system.assignable(interface, system.message_types<peer_handshake_actor>()))
    return failure{errc::bad_config,
                   where + " is not a peer port (use the node's `port`, not its `http` address)"};
  return handshake;
}

}  // namespace quorate
