// SPDX-License-Identifier: BSD-3-Clause
// Former names of the messages between a replica and its protocol.
#pragma once

#include "protocols/messages.hpp"

namespace quorate {

using take_back = withdraw_proposal;
using not_ordered = proposal_withdrawn;

}  // namespace quorate
