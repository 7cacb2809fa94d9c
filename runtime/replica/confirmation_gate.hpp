// SPDX-License-Identifier: BSD-3-Clause
// Holds what a replica wants to show until a majority has the same state.
#pragma once

#include "actors/outbox.hpp"

#include <deque>

namespace quorate {

/// Clients, other groups and workers act on what they get, and cannot undo it. So a replica that has diverged must send them nothing.
/// Invariants: a message passes only once the state after the last required batch is confirmed. Messages keep their order.
class confirmation_gate {
public:
  /// Returns what the receiver gets instead of a message that is given up.
  using refusal = box (*)(const box& message, const payload& why);

  /// What depends on the batches below `end` has to wait from now on.
  void require(log_index end) { required_ = end; }
  /// A majority has had this replica's state at `end`.
  void confirm(log_index end, effects& o);
  [[nodiscard]] bool is_open() const { return required_ <= confirmed_ && held_.empty(); }
  [[nodiscard]] bool holds_messages() const { return !held_.empty(); }
  [[nodiscard]] log_index required() const { return required_; }
  [[nodiscard]] log_index confirmed() const { return confirmed_; }

  /// Sends the message once it may pass, unless it is given up after `until`. `instead` may be null.
  void send(node_id to, box message, refusal instead, time_point until, effects& o);
  /// Gives up the messages whose time has ended before `time`.
  void give_up_before(time_point time, const payload& why, effects& o);

private:
  struct held_message {
    log_index required;
    time_point until;
    node_id to;
    box message;
    refusal instead;
  };

  log_index required_;
  log_index confirmed_;
  std::deque<held_message> held_;
};

}  // namespace quorate
