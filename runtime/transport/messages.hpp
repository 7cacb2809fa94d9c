// SPDX-License-Identifier: BSD-3-Clause
// what the peer handshake actors of two nodes say to each other. No other actor of another node is known at first.
#pragma once

#include "actors/shell/links.hpp"
#include "actors/shell/type_ids.hpp"
#include "runtime/messages/shell/client_messages.hpp"

#include <caf/typed_actor.hpp>

namespace quorate {

/// The newest version of the messages between nodes.
inline constexpr std::uint32_t wire_version = 4;
/// Release 4716c50 accepts only a range that starts at 4.
inline constexpr version_range peer_versions{4, wire_version};

/// Who connects. Both sides say it; the one that dialled first. The name is what identifies a node:
/// until the cluster is founded, two specs may give it different numbers.
struct peer_hello {
  std::uint32_t version = peer_versions.oldest;
  std::string cluster;
  std::string name;
  disk_id disk;
  boot_id boot;
  caf::strong_actor_ptr handshake;
  bool answer = false;            ///< this answers a hello
  std::uint32_t version_max = 0;  ///< the sender supports `version` up to this; 0: only `version`
  std::string history = {};       ///< see transport_setup::describe_history; release 4716c50 sends none
  bool refused = false;  ///< the sender refuses the receiver because of the histories; expects no answer
  /// In etcd mode: the peer URL of a node that asks to join. With `refused`: why the receiver cannot join yet.
  std::string join = {};
};

/// The actors of the sender's roles: all of them after the hello, later ones as they start.
struct peer_roles {
  std::string name;
  boot_id boot;
  std::vector<std::pair<role_address, caf::strong_actor_ptr>> roles;
};

/// The sender has received this many bytes from the receiver's roles since it last said so.
struct peer_received {
  std::string name;
  boot_id boot;
  std::uint64_t bytes = 0;
};

/// Local: the dialler has got hold of a peer's handshake actor.
struct peer_dialled {
  node_id node;
  caf::strong_actor_ptr handshake;
};

/// Local: a role has started on this node.
struct peer_published {
  role_address address;
  caf::strong_actor_ptr handle;
};

/// Local: acknowledge now what a node has sent.
struct peer_acknowledge {
  node_id node;
};

template <class Inspector>
bool inspect(Inspector& f, role_kind& x) {
  auto raw = static_cast<std::uint8_t>(x);
  if (!f.apply(raw))
    return false;
  x = static_cast<role_kind>(raw);
  return true;
}
template <class Inspector>
bool inspect(Inspector& f, role_address& x) {
  return f.object(x).fields(f.field("group", x.group), f.field("epoch", x.epoch), f.field("role", x.role));
}
template <class Inspector>
bool inspect(Inspector& f, peer_hello& x) {
  return inspect_extended(f, x,
                          std::tuple{f.field("version_max", x.version_max), f.field("history", x.history),
                                     f.field("refused", x.refused), f.field("join", x.join)},
                          f.field("version", x.version), f.field("cluster", x.cluster),
                          f.field("name", x.name), f.field("disk", x.disk), f.field("boot", x.boot),
                          f.field("peer_handshake", x.handshake), f.field("answer", x.answer));
}
template <class Inspector>
bool inspect(Inspector& f, peer_roles& x) {
  return f.object(x).fields(f.field("name", x.name), f.field("boot", x.boot), f.field("roles", x.roles));
}
template <class Inspector>
bool inspect(Inspector& f, peer_received& x) {
  return f.object(x).fields(f.field("name", x.name), f.field("boot", x.boot), f.field("bytes", x.bytes));
}

}  // namespace quorate

CAF_BEGIN_TYPE_ID_BLOCK(quorate_transport, quorate::first_internal_type_id + 180)
CAF_ADD_TYPE_ID(quorate_transport, (quorate::peer_hello))
CAF_ADD_TYPE_ID(quorate_transport, (quorate::peer_roles))
CAF_ADD_TYPE_ID(quorate_transport, (quorate::peer_received))
CAF_ADD_TYPE_ID(quorate_transport, (quorate::peer_dialled))
CAF_ADD_TYPE_ID(quorate_transport, (quorate::peer_published))
CAF_ADD_TYPE_ID(quorate_transport, (quorate::peer_acknowledge))
CAF_END_TYPE_ID_BLOCK(quorate_transport)

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::peer_dialled)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::peer_published)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::peer_acknowledge)

namespace quorate {

/// The one actor of a node that others can name.
/// What of it goes over the wire.
using peer_wire_messages = messages<peer_hello, peer_roles, peer_received>;

using peer_handshake_actor =
    caf::typed_actor<caf::result<void>(peer_hello), caf::result<void>(peer_roles),
                     caf::result<void>(peer_received), caf::result<void>(client_hello)>;
/// The same, as its own node sees it.
using own_peer_handshake_actor =
    peer_handshake_actor::extend<caf::result<void>(peer_dialled), caf::result<void>(peer_published),
                                 caf::result<void>(peer_acknowledge)>;

}  // namespace quorate
