// SPDX-License-Identifier: BSD-3-Clause
// Where a call was sent, and when it is sent again.
#pragma once

#include "runtime/routing/shard_holders.hpp"

#include <optional>

namespace quorate {

/// The attempts of one command, query or opening of a session. A call moves on if its node is silent for the
/// node's timeout, or answers only other calls for four times as long. Each timeout doubles the next one, and
/// a large call does not time out while it is being transferred, so that retries do not add to an overload.
class call_attempts {
public:
  /// Whether no node has it at present.
  [[nodiscard]] bool waiting() const { return !pending_; }
  [[nodiscard]] bool is_at(node_id node) const { return pending_ && last_ == node; }
  /// 0 before the first attempt.
  [[nodiscard]] node_id last() const { return last_; }
  [[nodiscard]] node_id first() const { return first_; }
  [[nodiscard]] time_point first_sent() const { return first_sent_; }
  /// \pre waiting()
  [[nodiscard]] time_point not_before() const { return not_before_; }

  /// Returns the time at which `check` is due.
  time_point send(routing_context& context, node_id node, time_point now);
  /// Makes an overdue call wait for another node. Returns when to call again. `bytes` is the size of the
  /// call.
  time_point check(routing_context& context, shard_holders& holders, std::size_t bytes, time_point now);
  /// Its node is lost.
  void abandon() { pending_ = false; }
  /// Its node will not complete it. Repeated refusals delay the next attempt.
  void refused(time_point now);
  /// Records the response time.
  void answered(routing_context& context, node_id by, time_point now) const;

private:
  [[nodiscard]] duration timeout(const node_observations& node) const;

  node_id first_{};
  node_id last_{};
  time_point first_sent_{};
  time_point last_sent_{};
  time_point not_before_ = distant_past;
  std::optional<link_account::mark> transfer_;  ///< the end of a large call on its link
  std::uint8_t timeouts_ = 0;
  std::uint8_t refusals_ = 0;
  bool pending_ = false;
};

}  // namespace quorate
