// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/messages/program_messages.hpp"

#include "actors/message_text.hpp"

#include <algorithm>

namespace quorate {

bool programs_differ(const wire::ProgramState& programs) {
  return std::ranges::any_of(programs.announcements(),
                             [&](const auto& one) { return one.program() != programs.program(); });
}

bool agrees_on_results(const wire::ProgramState& programs) {
  return !programs.disputes().empty() || programs_differ(programs) ||
         std::ranges::any_of(programs.announcements(), &wire::ProgramAnnouncement::confirms);
}

bool shows_only_confirmed(const wire::ProgramState* programs, std::uint32_t level) {
  return level >= confirmation_level &&
         (programs == nullptr || programs->announcements().empty() ||
          !std::ranges::all_of(programs->announcements(), &wire::ProgramAnnouncement::shows_unconfirmed));
}

bool lists_faults(const wire::ProgramState& programs) {
  return !programs.suspensions().empty() || !programs.disputes().empty() || !programs.crashes().empty();
}

QUORATE_TEXT_OF(program_request, std::to_string(static_cast<int>(m.what)))

}  // namespace quorate
