// SPDX-License-Identifier: BSD-3-Clause
// CAF's type IDs for the messages of actors/. They go over the wire: append only. Blocks begin at
// first_internal_type_id + 100 k: k = 0 here, 1 runtime and sync, 2 paxos, 3 mencius, 4 raft, 5 protocols,
// 6 clients, 7 shards, 8 pools. quorate/messages.hpp lists the IDs that a program may use.
#pragma once

#include "actors/journal.hpp"
#include "actors/messages.pb.h"
#include "actors/origin.hpp"
#include "actors/role.hpp"
#include "actors/shell/protobuf_inspect.hpp"
#include "actors/traffic.hpp"

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/type_id.hpp>

#include <caf/actor_control_block.hpp>

namespace quorate {

/// The range of type IDs for Quorate's internal messages. It leaves the IDs from caf::first_custom_type_id to the
/// program. On the wire the two ranges are exchanged; see runtime/transport/wire_type_ids.hpp.
inline constexpr caf::type_id_t first_internal_type_id = caf::first_custom_type_id + 9'100;
inline constexpr caf::type_id_t internal_type_id_count = 900;

namespace wire {
QUORATE_INSPECT_PROTOBUF
}  // namespace wire

/// role -> journal: make these durable, then tell the role.
struct journal_write {
  std::vector<journal_op> ops;
  bool sync = false;
  std::uint64_t ticket = 0;
  caf::strong_actor_ptr role;
  bool is_awaited = false;  ///< tell the role, even without `sync`
};

/// journal -> role: the write with this ticket, and all before it, are durable.
struct journal_done {
  std::uint64_t ticket = 0;
  bool is_synced = true;  ///< otherwise it only answers an awaited write
};

/// Whoever spawned a role -> role: all your neighbours have an address now. Sent again when its group wakes.
struct start_role {};

/// alarm clock -> role: this time has come.
struct role_alarm {
  time_point at{};
};

/// role -> row reader.
struct journal_fetch {
  role_address space;
  read_effect what;
  caf::strong_actor_ptr role;
};

}  // namespace quorate

CAF_BEGIN_TYPE_ID_BLOCK(quorate_actors, quorate::first_internal_type_id)
CAF_ADD_TYPE_ID(quorate_actors, (quorate::origin))
CAF_ADD_TYPE_ID(quorate_actors, (quorate::client_requests))
CAF_ADD_TYPE_ID(quorate_actors, (quorate::client_replies))
CAF_ADD_TYPE_ID(quorate_actors, (quorate::submission))
CAF_ADD_TYPE_ID(quorate_actors, (quorate::outcomes))
CAF_ADD_TYPE_ID(quorate_actors, (quorate::withdraw))
CAF_ADD_TYPE_ID(quorate_actors, (quorate::withdrawn))
CAF_ADD_TYPE_ID(quorate_actors, (quorate::queries))
CAF_ADD_TYPE_ID(quorate_actors, (quorate::drop_queries))
CAF_ADD_TYPE_ID(quorate_actors, (quorate::query_results))
CAF_ADD_TYPE_ID(quorate_actors, (quorate::read_job))
CAF_ADD_TYPE_ID(quorate_actors, (quorate::journal_write))
CAF_ADD_TYPE_ID(quorate_actors, (quorate::journal_done))
CAF_ADD_TYPE_ID(quorate_actors, (quorate::journal_fetch))
CAF_ADD_TYPE_ID(quorate_actors, (quorate::journal_rows))
CAF_ADD_TYPE_ID(quorate_actors, (quorate::wire::Hello))
CAF_ADD_TYPE_ID(quorate_actors, (quorate::wire::Heartbeat))
CAF_ADD_TYPE_ID(quorate_actors, (quorate::wire::Applied))
CAF_ADD_TYPE_ID(quorate_actors, (quorate::start_role))
CAF_ADD_TYPE_ID(quorate_actors, (quorate::ready))
CAF_ADD_TYPE_ID(quorate_actors, (quorate::quarantined))
CAF_ADD_TYPE_ID(quorate_actors, (quorate::role_alarm))
CAF_ADD_TYPE_ID(quorate_actors, (quorate::role_identity))
CAF_ADD_TYPE_ID(quorate_actors, (quorate::wire::ReadPoint))
CAF_END_TYPE_ID_BLOCK(quorate_actors)

// These never leave the process, so nobody needs to serialize them.
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::client_requests)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::client_replies)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::withdraw)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::withdrawn)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::queries)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::drop_queries)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::query_results)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::read_job)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::journal_write)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::journal_done)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::journal_fetch)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::journal_rows)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::start_role)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::ready)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::quarantined)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::role_alarm)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::role_identity)
