// SPDX-License-Identifier: BSD-3-Clause
// CAF's numbers for the messages of runtime/routing. They go over the wire: append only.
#pragma once

#include "actors/shell/type_ids.hpp"
#include "runtime/routing/routing_codec.hpp"

CAF_BEGIN_TYPE_ID_BLOCK(quorate_routing, quorate::first_internal_type_id + 750)
CAF_ADD_TYPE_ID(quorate_routing, (quorate::shard_calls))
CAF_ADD_TYPE_ID(quorate_routing, (quorate::shard_replies))
CAF_ADD_TYPE_ID(quorate_routing, (quorate::routes_reply))
CAF_ADD_TYPE_ID(quorate_routing, (quorate::routes_request))
CAF_ADD_TYPE_ID(quorate_routing, (quorate::external_calls))
CAF_ADD_TYPE_ID(quorate_routing, (quorate::external_replies))
CAF_ADD_TYPE_ID(quorate_routing, (quorate::external_gone))
CAF_ADD_TYPE_ID(quorate_routing, (quorate::flush_replies))
CAF_ADD_TYPE_ID(quorate_routing, (quorate::routing_stats))
CAF_END_TYPE_ID_BLOCK(quorate_routing)

// These never leave the process.
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::external_calls)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::external_replies)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::external_gone)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::flush_replies)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::routing_stats)
