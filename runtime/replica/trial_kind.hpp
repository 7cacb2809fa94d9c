// SPDX-License-Identifier: BSD-3-Clause
// Why a replica executes a batch without changing its state.
#pragma once

#include <cstdint>

namespace quorate {

enum class trial_kind : std::uint8_t {
  none,       ///< it is no trial
  proposal,   ///< the members vote on the record
  screening,  ///< some calls are suspect; unless one crashes, the replica follows the record by itself
  sample,  ///< a new release's handlers run only in a probe, and the record names a call that crashes there
};

}  // namespace quorate
