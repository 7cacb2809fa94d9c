// SPDX-License-Identifier: BSD-3-Clause
// Erases handled events: beyond the retention that an operator has set, and when disk space is short.
#pragma once

#include "actors/disk_backed.hpp"
#include "runtime/framework/effects/event_table.hpp"

namespace quorate {

inline constexpr std::uint32_t event_retention_level = 7;

/// Applies SET_RETENTION or TRIM_EVENTS. `head` is that of `rows`, and the caller saves it.
/// Invariant: events above a cursor stay, and so does the newest, by which readers detect a gap.
[[nodiscard]] effect_wire::Repaired repair_events(machine_state& rows, effect_wire::Head& head,
                                                  const effect_wire::Repair& repair);

/// Decides when a replica proposes TRIM_EVENTS. Several members may do so at once.
class event_trimmer {
public:
  struct output {
    std::optional<payload> command;
    bool watches = false;  ///< a command may become due while the group is idle
  };

  /// `disk` is null for a store in memory, and `time_ms` is the calendar time. Frequent calls are cheap.
  [[nodiscard]] output step(const store_view& rows, const disk_backed* disk, std::uint64_t time_ms,
                            time_point now);

private:
  time_point check_at_ = time_point::min();
};

}  // namespace quorate
