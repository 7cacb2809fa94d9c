// SPDX-License-Identifier: BSD-3-Clause
// CAF's numbers for the messages between replica and protocol; see actors/shell/type_ids.hpp.
#pragma once

#include "actors/shell/type_ids.hpp"
#include "protocols/messages.hpp"

CAF_BEGIN_TYPE_ID_BLOCK(quorate_protocols, quorate::first_internal_type_id + 170)
CAF_ADD_TYPE_ID(quorate_protocols, (quorate::propose))
CAF_ADD_TYPE_ID(quorate_protocols, (quorate::withdraw_proposal))
CAF_ADD_TYPE_ID(quorate_protocols, (quorate::proposal_withdrawn))
CAF_ADD_TYPE_ID(quorate_protocols, (quorate::delivered))
CAF_ADD_TYPE_ID(quorate_protocols, (quorate::fast_forward))
CAF_ADD_TYPE_ID(quorate_protocols, (quorate::forget))
CAF_ADD_TYPE_ID(quorate_protocols, (quorate::barrier))
CAF_ADD_TYPE_ID(quorate_protocols, (quorate::reached))
CAF_ADD_TYPE_ID(quorate_protocols, (quorate::fell_behind))
CAF_END_TYPE_ID_BLOCK(quorate_protocols)

// There is no room left behind the others.
CAF_BEGIN_TYPE_ID_BLOCK(quorate_protocols_more, quorate::first_internal_type_id + 500)
CAF_ADD_TYPE_ID(quorate_protocols_more, (quorate::step_aside))
CAF_ADD_TYPE_ID(quorate_protocols_more, (quorate::stepped_aside))
CAF_ADD_TYPE_ID(quorate_protocols_more, (quorate::announce_commits))
CAF_END_TYPE_ID_BLOCK(quorate_protocols_more)

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::propose)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::withdraw_proposal)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::proposal_withdrawn)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::delivered)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::fast_forward)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::forget)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::barrier)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::announce_commits)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::reached)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::fell_behind)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::step_aside)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::stepped_aside)
