// SPDX-License-Identifier: BSD-3-Clause
// Measures the round trips to peers with heartbeats.
#pragma once

#include "actors/link_account.hpp"
#include "actors/messages.pb.h"

#include <map>
#include <memory>
#include <optional>

namespace quorate {

/// A heartbeat echoes the receiver's last timestamp and says how long the sender has held it. The remaining
/// time is a round trip, so the clocks need not agree. Samples go to the link account, where roles read them.
/// Source: D. Mills et al., RFC 5905 (NTP), section 8.
class round_trip_meter {
public:
  round_trip_meter(node_id self, std::shared_ptr<const link_account> account)
      : self_(self), account_(std::move(account)) {}

  /// Keeps the heartbeat's timestamp, and returns the round trip if it echoes one of this node.
  [[nodiscard]] std::optional<duration> heard(node_id from, const wire::Heartbeat& msg, time_point now);
  /// Appends the echo for a node that was just appended to `hears`.
  void add_echo(node_id node, wire::Heartbeat& msg, time_point now) const;
  /// Appends the round trip to this node, if it is known.
  void add_to(wire::Figures& figures, node_id node) const;
  template <class Predicate>
  void forget_if(Predicate is_gone) {
    std::erase_if(timestamps_, [&](const auto& one) { return is_gone(one.first); });
  }

  /// 0 if it is not known.
  [[nodiscard]] duration to(node_id node) const { return account_->round_trip(node); }
  /// A shorter silence may be a retransmission, and is no reason to suspect the node.
  [[nodiscard]] duration silence_min(node_id node) const { return 4 * to(node); }

private:
  struct timestamp {
    std::uint64_t clock_ns = 0;  ///< on the peer's clock
    time_point received{};
  };

  node_id self_;
  std::shared_ptr<const link_account> account_;
  std::map<node_id, timestamp> timestamps_;
};

}  // namespace quorate
