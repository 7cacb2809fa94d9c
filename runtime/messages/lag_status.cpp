// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/messages/lag_status.hpp"

#include "actors/message_text.hpp"

namespace quorate {

std::string_view to_string(member_pace pace) {
  if (pace == member_pace::current)
    return "current";
  return pace == member_pace::slow ? "slow" : "lagging";
}

QUORATE_TEXT_OF(lag_status, std::string{to_string(m.pace)} + " by " +
                                std::to_string(m.lag / std::chrono::milliseconds{1}) + " ms, queue " +
                                std::to_string(m.queue_delay / std::chrono::milliseconds{1}) + " ms")

}  // namespace quorate
