// SPDX-License-Identifier: BSD-3-Clause
// Measures the keys and the write rate of a shard's replica.
#pragma once

#include "actors/command.hpp"
#include "actors/state_machine.hpp"
#include "runtime/shards/replica_report.hpp"

#include <span>

namespace quorate {

/// It has no timer and reads the state only after it has changed, so it neither wakes a shard nor keeps it awake.
class shard_load_meter {
public:
  /// Counts the clients' commands of an executed batch, and the time that it took.
  void executed(std::span<const outcome> results, duration took = {});
  /// Updates the figures without `bytes`. They change at most once a second, and once more when the shard is about to
  /// sleep (`resting`), which sets the rate to 0.
  void sample(const state_machine& machine, const changing_state& state, log_index next, bool resting,
              time_point now);
  [[nodiscard]] const shard_load& figures() const { return load_; }

private:
  shard_load load_;
  std::uint64_t writes_ = 0;  ///< since `sampled_at_`
  duration busy_{};           ///< likewise
  std::optional<time_point> sampled_at_;
  std::optional<log_index> counted_at_;
};

}  // namespace quorate
