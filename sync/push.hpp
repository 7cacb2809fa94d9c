// SPDX-License-Identifier: BSD-3-Clause
// Sync by events.
#pragma once

#include "sync/exchange.hpp"

namespace quorate::sync {

/// Who has news sends it: to nodes without a vote that have subscribed, as it is executed, and to members that say they are
/// behind, before they ask. A subscriber that goes silent costs nothing once its credits are used up.
/// Right for copies close by that must be as new as can be, on links that do not lose much. Messages a second:
/// docs/reference/benchmarks.md.
/// Options: batch_ms (what is executed within it goes out together), sources (names; these are subscribed to first).
class push : public exchange {
public:
  explicit push(const sync_setup& setup);
  void on(node_id from, const catch_up& msg, out& o);
  void on(node_id from, const peer_lags& msg, out& o);
  using exchange::on;

private:
  /// A member that stays behind for this long asks for what it lacks.
  static constexpr duration wait_max = std::chrono::milliseconds{300};

  time_point behind_since_{};
  time_point last_call_{};
  log_index waited_at_;  ///< where others were given the time to send by themselves
  bool waited_ = false;
};

}  // namespace quorate::sync
