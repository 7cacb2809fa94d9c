// SPDX-License-Identifier: BSD-3-Clause
// How a node tells its cluster's state machine that time has passed.
#pragma once

#include "actors/store.hpp"
#include "actors/traffic.hpp"

namespace quorate {

/// timekeeper -> replica: show me the state as soon as it stands beyond this.
struct watch_clock {
  static constexpr std::string_view name = "watch_clock";
  std::optional<log_index> beyond;  ///< nothing: at once
};

/// replica -> timekeeper: here it is. Without a view: this node orders nothing now.
struct clock_moved {
  static constexpr std::string_view name = "clock_moved";
  std::shared_ptr<const store_view> view;
  log_index at;
  bool is_first_alive = false;  ///< in a shard: no member with a lower ID has reported lately
};

/// timekeeper -> replica: have this ordered, as a command of this node (command_kind::node). Nobody is told what becomes of it.
struct node_command {
  static constexpr std::string_view name = "node_command";
  sequence number;  ///< of this node's own, never the same
  payload body;
};

QUORATE_LOCAL_MESSAGE(watch_clock, replica)
QUORATE_LOCAL_MESSAGE(clock_moved, timekeeper)
QUORATE_LOCAL_MESSAGE(node_command, replica)

}  // namespace quorate
