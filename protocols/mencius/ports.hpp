// SPDX-License-Identifier: BSD-3-Clause
// Which role each message of `mencius` is for.
#pragma once

#include "actors/command.hpp"
#include "protocols/mencius/mencius.pb.h"
#include "protocols/message_ports.hpp"
#include "protocols/wire.hpp"

namespace quorate::mencius {

/// What its members send to one another, and its roles within a node.
using ports = message_ports<
    role_port<role_kind::acceptor, with_payload<Suggest>, Prepare, AcceptNoops, with_payload<Accept>, Recall,
              BarrierQuery, Saved, OwnClaim, Moved>,
    role_port<role_kind::proposer, Promise, with_payload<Found>, Nack, Slow, with_payload<HandOff>,
              HandedOver, Reserved, InUse, Promised, Decided, Voided, Advanced, Revoke, Pace, NextSlotQuery>,
    role_port<role_kind::learner, Votes, with_payload<Body>, Position, Ask, Facts, with_payload<Chosen>,
              Forgotten, BarrierReply, Began, Tell, Refused, Settled, Reads, NextSlot>>;
template <class M>
ports ports_of(messages<M>);
using wire_messages = ports::all;

}  // namespace quorate::mencius
