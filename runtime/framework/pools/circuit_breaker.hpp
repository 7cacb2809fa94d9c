// SPDX-License-Identifier: BSD-3-Clause
// Keeps a pool's calls away from a node on which they keep failing.
#pragma once

#include "actors/ids.hpp"

#include <algorithm>

namespace quorate {

/// Each failure raises a score, and each response lowers it. At the limit the breaker is open, and the node gets only probes. They
/// are counted against the pool's other responses, so that few calls fail at any rate of calls.
class circuit_breaker {
public:
  static constexpr std::uint32_t score_max = 5;
  static constexpr std::uint64_t responses_per_probe = 128;
  static constexpr duration probe_pause_min = std::chrono::milliseconds{250};
  static constexpr duration probe_pause_max = std::chrono::seconds{30};

  [[nodiscard]] bool is_open() const { return score_ == score_max; }
  /// `responses` counts those of the whole pool.
  [[nodiscard]] bool allows_call(std::uint64_t responses, time_point now) const {
    return !is_open() || is_excused_ || now - tried_at_ >= probe_pause_max ||
           (now - tried_at_ >= probe_pause_min && responses - responses_before_ >= responses_per_probe);
  }

  /// The node gets a call.
  void count_call(std::uint64_t responses, time_point now) {
    responses_before_ = responses;
    tried_at_ = now;
    is_excused_ = false;
  }
  void count_response() { score_ -= score_ > 0 ? 1 : 0; }
  /// `fails_everywhere`: the cause is probably not this node, so it is tried as soon as another one has recovered.
  void count_failure(bool fails_everywhere) {
    score_ = std::min(score_ + 1, score_max);
    is_excused_ = fails_everywhere;
  }

private:
  std::uint32_t score_ = 0;
  bool is_excused_ = false;
  std::uint64_t responses_before_ = 0;
  time_point tried_at_{};
};

}  // namespace quorate
