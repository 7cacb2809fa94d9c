// SPDX-License-Identifier: BSD-3-Clause
#include "protocols/messages.hpp"

#include "actors/message_text.hpp"

namespace quorate {

QUORATE_TEXT_OF_LIST(propose, commands)
QUORATE_TEXT_OF_LIST(withdraw_proposal, ids)
QUORATE_TEXT_OF_LIST(proposal_withdrawn, ids)
QUORATE_TEXT_OF(announce_commits, "")
QUORATE_TEXT_OF(step_aside, std::to_string(m.id.value))
QUORATE_TEXT_OF(stepped_aside, std::to_string(m.id.value))
QUORATE_TEXT_OF(delivered, text(m.value.id) + " at " + std::to_string(m.at.value))
QUORATE_TEXT_OF(fast_forward, std::to_string(m.at.value))
QUORATE_TEXT_OF(forget, std::to_string(m.at.value))
QUORATE_TEXT_OF(barrier, std::to_string(m.id.value))
QUORATE_TEXT_OF(reached, std::to_string(m.id.value))
QUORATE_TEXT_OF(fell_behind, "")

}  // namespace quorate
