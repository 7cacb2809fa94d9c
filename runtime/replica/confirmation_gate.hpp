// SPDX-License-Identifier: BSD-3-Clause
// Keeps a replica's messages and events from leaving its group before a majority has the same state.
#pragma once

#include "actors/outbox.hpp"

#include <deque>

namespace quorate {

/// Other groups and workers act on what they get, and cannot undo it. So a replica that has diverged must send them nothing.
/// Invariants: a message passes only once the state after the last batch with effects is confirmed. Messages keep their order.
class confirmation_gate {
public:
  /// What depends on the batches below `end` has to wait from now on.
  void require(log_index end) { required_ = end; }
  /// A majority has had this replica's state at `end`.
  void confirm(log_index end, effects& o);
  [[nodiscard]] bool is_open() const { return required_ <= confirmed_ && held_.empty(); }
  [[nodiscard]] bool holds_messages() const { return !held_.empty(); }

  /// Sends the message once it may pass. If it never does, `instead` is sent, unless that is empty.
  void send(node_id to, box message, box instead, effects& o);
  /// Gives up the messages that have waited since before `time`.
  void give_up_before(time_point time, effects& o);

private:
  struct held_message {
    log_index required;
    time_point since;
    node_id to;
    box message;
    box instead;
  };

  log_index required_;
  log_index confirmed_;
  std::deque<held_message> held_;
};

}  // namespace quorate
