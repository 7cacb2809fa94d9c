// SPDX-License-Identifier: BSD-3-Clause
// The positions of a state machine's events that a stream can read.
#pragma once

#include <cstdint>

namespace quorate {

/// The retained events are those in [first, next). See state_machine::events for positions.
struct event_window {
  std::uint64_t first = 0;  ///< earlier events were compacted, even if their rows are not erased yet
  std::uint64_t next = 0;   ///< the position of the next event
  /// Positions were skipped, as after a restore, and no event has been written since. The rows do not show this gap.
  bool skipped = false;
  /// Rows that begin before this position were inherited in a split; see event_rows::hide_foreign. Not sent to other nodes.
  std::uint64_t inherited_end = 0;
};

}  // namespace quorate
