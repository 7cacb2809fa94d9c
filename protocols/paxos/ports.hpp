// SPDX-License-Identifier: BSD-3-Clause
// Which role each message of `paxos` is for, and the short forms that its roles share.
#pragma once

#include "actors/command.hpp"
#include "protocols/message_ports.hpp"
#include "protocols/paxos/paxos.pb.h"
#include "protocols/wire.hpp"

namespace quorate::paxos {

/// What its members send to one another, and its roles within a node.
using ports =
    message_ports<role_port<role_kind::acceptor, Prepare, with_payload<Accept>, Ask, BarrierQuery>,
                  role_port<role_kind::proposer, with_payload<Promise>, Nack, Decided, Advanced, Takeover,
                            InUse, with_payload<Delegate>, Ordered>,
                  role_port<role_kind::learner, with_payload<Accepted>, Forgotten, BarrierReply, Position>>;
template <class M>
ports ports_of(messages<M>);
using wire_messages = ports::all;

/// Position in the protocol's order, from 1; the value of a cursor. 0 is before everything.
using slot = std::uint64_t;

/// What a slot may hold: a batch, with or without its bytes at hand.
struct value {
  batch_id id;
  bool noop = false;
  payload body;

  /// False where only the name is known.
  [[nodiscard]] bool complete() const { return noop || !body.empty(); }
  [[nodiscard]] quorate::batch batch() const { return {id, body}; }
};

[[nodiscard]] inline value from_wire(const Value& name, payload body) {
  return {quorate::from_wire(name.id()), name.noop(), std::move(body)};
}

inline void to_wire(const value& x, Value* out) {
  quorate::to_wire(x.id, out->mutable_id());
  out->set_noop(x.noop);
}

}  // namespace quorate::paxos
