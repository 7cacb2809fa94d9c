// SPDX-License-Identifier: BSD-3-Clause
// When a peer in a large cluster gets its heartbeat.
#pragma once

#include "actors/ids.hpp"
#include "actors/messages.pb.h"

#include <algorithm>
#include <set>

namespace quorate {

/// The schedule of slow heartbeats: about one a second to each peer, spread over the ticks of the normal
/// heartbeat by the peers' IDs. A peer that has just appeared or returned gets one at the next tick.
class slow_heartbeats {
public:
  explicit slow_heartbeats(duration tick)
      : tick_(tick), ticks_((std::chrono::seconds{1} + tick - duration{1}) / tick) {}

  /// The interval that a received heartbeat states; 0 if it is not a slow one.
  [[nodiscard]] static duration interval_of(const wire::Heartbeat& msg) {
    constexpr duration interval_max = std::chrono::seconds{20};  // above what a configuration can cause
    return std::min<duration>(std::chrono::milliseconds{msg.interval_ms()}, interval_max);
  }

  [[nodiscard]] duration interval() const { return ticks_ * tick_; }
  /// States the interval in a heartbeat.
  void mark(wire::Heartbeat& msg) const {
    msg.set_interval_ms(static_cast<std::uint32_t>(interval() / std::chrono::milliseconds{1}));
  }
  /// Whether the node gets a heartbeat at the tick with this number. Call it once per tick.
  [[nodiscard]] bool take_turn(node_id node, std::uint64_t tick) {
    return greeted_.insert(node).second || (tick + node.value) % static_cast<std::uint64_t>(ticks_) == 0;
  }
  void returned(node_id node) { greeted_.erase(node); }
  template <class Predicate>
  void forget_if(Predicate is_gone) {
    std::erase_if(greeted_, is_gone);
  }

private:
  duration tick_;
  duration::rep ticks_;        ///< between two slow heartbeats
  std::set<node_id> greeted_;  ///< have been sent one since they appeared or returned
};

}  // namespace quorate
