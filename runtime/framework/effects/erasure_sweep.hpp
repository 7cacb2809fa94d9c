// SPDX-License-Identifier: BSD-3-Clause
// Carries out the marks of erasure_table.hpp in the background.
//
// A pass visits the dead letters, the events and the remembered responses, a page for each command, and then drops the marks
// that it began with. An erased event that a consumer still needs is flagged, and loses its content once that has handled it.
#pragma once

#include "runtime/framework/effects/erasure_table.hpp"

namespace quorate {

/// Applies SWEEP or PURGE, and returns the ID of the group's last purge. Repeating either does no harm.
/// A PURGE without an ID gets a higher one than all before. One with a lower ID is covered by the last, and does nothing.
std::uint64_t continue_erasures(const effect_wire::Repair& request, machine_state& rows,
                                std::uint64_t time_ms, log_index index);

/// Says what keeps the group from purging its log, as the end of a sentence. Nothing once its state lacks all that was
/// erased before the last PURGE.
[[nodiscard]] std::optional<std::string> unfinished_erasure(const store_view& rows);

/// What a replica has to propose.
struct erasure_duty {
  std::optional<payload> sweep = {};  ///< a node's command
  bool erases_responses = false;      ///< a step of response_erasure
  bool watches = false;               ///< one may become due while the group is idle
};

/// `time_ms` is the calendar time.
[[nodiscard]] erasure_duty next_erasure_duty(const store_view& rows,
                                             const effect_wire::ResponseErasure& responses,
                                             std::uint64_t time_ms);

}  // namespace quorate
