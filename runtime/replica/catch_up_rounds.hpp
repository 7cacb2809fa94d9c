// SPDX-License-Identifier: BSD-3-Clause
// Decides when a joining node has the state and may vote.
#pragma once

#include "actors/ids.hpp"

#include <chrono>

namespace quorate {

/// Each round asks the joiner to reach the end of the log as it was at the round's start. The joiner has caught up when
/// it finishes a round quickly, so what it still lacks takes little time to transfer, whatever the batches' sizes.
/// Invariant: a joiner that has caught up holds everything that was applied when the first round began.
/// Source: D. Ongaro, "Consensus: Bridging Theory and Practice" (2014), section 4.2.1.
class catch_up_rounds {
public:
  /// Each further round may take this much longer, so that a node behind a distant link joins eventually.
  static constexpr std::chrono::seconds round_allowance{1};

  /// `durable` is the joiner's position, and `next` the end of the log here.
  [[nodiscard]] bool caught_up(log_index durable, log_index next, time_point now) {
    if (!done_ && (rounds_ == 0 || durable >= target_)) {
      done_ = durable >= next || (rounds_ > 0 && now - began_ <= rounds_ * round_allowance);
      ++rounds_;
      target_ = next;
      began_ = now;
    }
    return done_;
  }

private:
  int rounds_ = 0;
  log_index target_;
  time_point began_{};
  bool done_ = false;
};

}  // namespace quorate
