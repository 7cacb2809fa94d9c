// SPDX-License-Identifier: BSD-3-Clause
// The messages, and which role takes them: here it is always the same one.
#pragma once

#include "afternoon.pb.h"

#include <quorate/plugins.hpp>

namespace afternoon {

using quorate::with_payload;

using ports = quorate::message_ports<
    quorate::role_port<quorate::role_kind::acceptor, Prepare, with_payload<Promise>, with_payload<Accept>,
                       Accepted, Refused, with_payload<Chosen>, Forgotten, Ask, Tell>>;
template <class M>
ports ports_of(quorate::messages<M>);

}  // namespace afternoon
