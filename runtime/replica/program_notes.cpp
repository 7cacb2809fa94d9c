// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/program_notes.hpp"

#include "actors/handler_guard.hpp"
#include "runtime/messages/handler_lines.hpp"
#include "runtime/replica/program_state.hpp"

#include <algorithm>

namespace quorate {

void note_program_changes(const wire::ProgramState& before, const wire::ProgramState& after, effects& o) {
  const auto note_new = [&o](const auto& earlier, const auto& now, const auto& what) {
    for (const auto& call : now)
      if (std::ranges::none_of(earlier, [&](const auto& one) { return is_same_call(one, call); }))
        o.note(severity::error, describe_call(call.actor(), call.message(), {}) + " at index " +
                                    std::to_string(call.index()) + std::string{what(call)} +
                                    "; see quorate program status" + key_note(call.key()));
  };
  note_new(before.suspensions(), after.suspensions(), [](const wire::HandlerCall& call) {
    return call.scope() == wire::HandlerCall::NONE ? " has crashed or hung, and was not executed"
           : call.scope() == wire::HandlerCall::KEY
               ? " has crashed or hung, and is suspended"
               : " has crashed or hung for several keys, and is suspended for all";
  });
  note_new(before.disputes(), after.disputes(),
           [](const wire::HandlerCall&) { return " has had different results on different nodes"; });
  for (const auto& crash : after.crashes())
    if (const auto& call = crash.call(); !has_crashed_alone(before, node_id{crash.node()}))
      o.note(severity::error, describe_call(call.actor(), call.message(), {}) + " at index " +
                                  std::to_string(call.index()) +
                                  " has crashed or hung on one member only; see quorate program status" +
                                  key_note(call.key()));
  if (after.program() != before.program())
    o.note(severity::info, "a majority runs another program, whose handlers compute the results from now on");
  if (programs_differ(after) != programs_differ(before))
    o.note(severity::info, programs_differ(after)
                               ? "the members run different programs, so a majority confirms each result"
                               : "all members run the same program");
}

}  // namespace quorate
