// SPDX-License-Identifier: BSD-3-Clause
// Decides when linearizable reads may use the state before a slow batch.
#pragma once

#include "actors/ids.hpp"
#include "actors/messages.pb.h"

#include <optional>
#include <set>
#include <vector>

namespace quorate {

/// A read normally waits for every batch before its barrier. While one batch is slow, this asks all other members whether
/// they have shown its results to anyone. If none has, the state before the batch is the newest that a client can know.
/// A majority would not do, because each member acknowledges writes by itself.
/// Invariant: a read is released only by answers of all other members to a probe that was sent after the read arrived.
class read_probe {
public:
  /// `index`: of the slow batch.
  read_probe(log_index index, boot_id boot) : index_(index), boot_(boot) {}

  /// Whether a round may begin: no member has shown the batch, and no round has been open for less than `timeout`.
  [[nodiscard]] bool may_begin(time_point now, duration timeout) const;
  /// Begins a round for these reads, and returns the probe for `peers`. \pre `id` is unique in this boot, and not 0
  [[nodiscard]] wire::ReadPoint begin(token id, std::vector<token> reads, const std::vector<node_id>& peers,
                                      time_point now);
  /// Takes another member's probe or answer.
  void heard(node_id from, const wire::ReadPoint& msg);
  /// Returns the reads of the round once all answers are there, and ends it.
  [[nodiscard]] std::vector<token> take_released();

  /// This replica has finished the batch. Returns the notice for the other members, if they have been probed.
  [[nodiscard]] std::optional<wire::ReadPoint> executed();
  /// Whether showing the batch now would stop the reads of a member that is still executing it.
  [[nodiscard]] bool would_stop_readers() const;

private:
  [[nodiscard]] wire::ReadPoint probe(token id) const;

  log_index index_;
  boot_id boot_;
  bool executed_ = false;
  bool shown_ = false;  ///< by another member
  token round_;         ///< the newest; 0: none yet
  time_point began_{};
  std::vector<token> reads_;  ///< of the open round
  std::set<node_id> awaited_;
  std::set<node_id> reading_;   ///< members that have probed during this batch
  std::set<node_id> finished_;  ///< members that have executed it
};

}  // namespace quorate
