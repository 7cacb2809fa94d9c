// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/transport/dial.hpp"

#include "runtime/base/sockets/ip_address.hpp"
#include "runtime/transport/connect.hpp"
#include "runtime/transport/messages.hpp"

#include <caf/actor_system.hpp>

namespace quorate {

namespace {

using std::chrono::milliseconds;

// Both leave room for round trips of 500 ms: TCP needs one, and TLS and CAF's handshake one each.
constexpr milliseconds connect_timeout{1'500};
constexpr std::chrono::seconds dial_timeout{3};

}  // namespace

std::variant<caf::strong_actor_ptr, failure> dial_peer(caf::actor_system& system, transport_guard& guard,
                                                       const std::string& host, std::uint16_t port,
                                                       const stream_factory& streams) {
  const auto where = endpoint(host, port);
  // CAF's own way to connect blocks its one middleman actor, so the connection is made here.
  const auto socket = try_connect(host, port, connect_timeout, guard.dials_cancelled());
  if (const auto* failed = std::get_if<failure>(&socket))
    return failure{errc::io_failed, "no response from " + where + " (" + failed->message + ")"};
  std::set<std::string> interface;
  const auto deadline = transport_guard::clock::now() + dial_timeout;
  auto handshake = guard.shake_hands(std::get<int>(socket), port, dial_timeout, interface, streams);
  if (handshake && system.assignable(interface, system.message_types<peer_handshake_actor>()))
    return handshake;
  auto message = where;
  if (!handshake && transport_guard::clock::now() >= deadline)
    message += " did not complete the handshake within " + std::to_string(dial_timeout.count()) +
               " s: it is starting, frozen or too far away, or it";
  else if (!handshake)
    message += " failed the handshake: the TLS settings or certificates do not match, it is stopping, or it";
  return failure{errc::bad_config,
                 message + " is not a peer port (use the node's `port`, not its `http` address)"};
}

}  // namespace quorate
