// SPDX-License-Identifier: BSD-3-Clause
// The round trips between the members, as one node knows them.
#pragma once

#include "runtime/observe/status_board.hpp"

#include <map>
#include <optional>

namespace quorate {

/// One node's round trips to the members that it reaches.
struct round_trip_row {
  std::map<node_id, duration> to;
  /// To its nearest majority: no write or linearizable read is faster there. Nothing if it reaches none.
  std::optional<duration> quorum;
};

/// Returns the row of `node` as seen by `self`. Another node's row comes from its heartbeats, so there is none
/// while that node is unreachable or runs a release that does not send it.
[[nodiscard]] std::optional<round_trip_row> round_trips_of(node_id node, node_id self,
                                                           const status_board::contents& board);

}  // namespace quorate
