// SPDX-License-Identifier: BSD-3-Clause
// Decides when to compact, as etcd's --auto-compaction flags ask.
#pragma once

#include "actors/ids.hpp"

#include <algorithm>
#include <deque>
#include <utility>

namespace quorate::etcd {

/// Invariant: a revision that was current within the last `kept_time`, or is among the last `kept_revisions`, stays readable.
/// Durability: none. After a restart, the first compaction waits for a whole period, as in etcd.
class auto_compaction {
public:
  static constexpr duration revision_period = std::chrono::minutes{5};
  static constexpr duration period_max = std::chrono::hours{1};

  /// At most one of the two is not 0.
  auto_compaction(duration kept_time, std::uint64_t kept_revisions)
      : kept_time_(kept_time), kept_revisions_(kept_revisions) {}

  /// Takes the current revision, and returns the one up to which the store should be compacted by now; 0 for none.
  [[nodiscard]] std::uint64_t advance(time_point now, std::uint64_t revision) {
    if (kept_time_ == duration{} && kept_revisions_ == 0)
      return 0;
    const auto period = kept_revisions_ != 0 ? revision_period : std::min(kept_time_, period_max);
    if (samples_.empty() || now - samples_.back().first >= period)
      samples_.emplace_back(now, revision);
    for (; samples_.size() > 1 && now - samples_.front().first >= kept_time_; samples_.pop_front())
      due_ = kept_revisions_ != 0 ? revision - std::min(revision, kept_revisions_) : samples_.front().second;
    return due_;
  }

private:
  duration kept_time_;
  std::uint64_t kept_revisions_;
  std::deque<std::pair<time_point, std::uint64_t>> samples_;
  std::uint64_t due_ = 0;
};

}  // namespace quorate::etcd
