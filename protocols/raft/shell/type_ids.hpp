// SPDX-License-Identifier: BSD-3-Clause
// CAF's numbers for the messages of `raft`. They go over the wire: append only.
#pragma once

#include "protocols/raft/ports.hpp"
#include "protocols/shell/type_ids.hpp"

namespace quorate::raft {

// Where CAF looks for it.
using wire::inspect;

}  // namespace quorate::raft

CAF_BEGIN_TYPE_ID_BLOCK(quorate_raft, quorate::first_internal_type_id + 400)
CAF_ADD_TYPE_ID(quorate_raft, (quorate::raft::RequestVote))
CAF_ADD_TYPE_ID(quorate_raft, (quorate::raft::Vote))
CAF_ADD_TYPE_ID(quorate_raft, (quorate::with_payload<quorate::raft::Append>))
CAF_ADD_TYPE_ID(quorate_raft, (quorate::raft::Appended))
CAF_ADD_TYPE_ID(quorate_raft, (quorate::raft::Refused))
CAF_ADD_TYPE_ID(quorate_raft, (quorate::raft::Heartbeat))
CAF_ADD_TYPE_ID(quorate_raft, (quorate::raft::Heard))
CAF_ADD_TYPE_ID(quorate_raft, (quorate::with_payload<quorate::raft::Forward>))
CAF_ADD_TYPE_ID(quorate_raft, (quorate::raft::Placed))
CAF_ADD_TYPE_ID(quorate_raft, (quorate::raft::ReadIndex))
CAF_ADD_TYPE_ID(quorate_raft, (quorate::raft::ReadAt))
CAF_ADD_TYPE_ID(quorate_raft, (quorate::raft::Forgotten))
CAF_ADD_TYPE_ID(quorate_raft, (quorate::raft::TimeoutNow))
CAF_ADD_TYPE_ID(quorate_raft, (quorate::with_payload<quorate::raft::Relayed>))
CAF_END_TYPE_ID_BLOCK(quorate_raft)
