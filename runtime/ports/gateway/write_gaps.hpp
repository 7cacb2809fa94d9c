// SPDX-License-Identifier: BSD-3-Clause
// For how long clients have waited for a write.
#pragma once

#include "actors/errors.hpp"
#include "actors/time_counts.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

namespace quorate {

/// Whether a write with this outcome counts as acknowledged. After the others, its client goes on waiting.
[[nodiscard]] inline bool ends_write_gap(errc code) {
  constexpr errc failures[] = {errc::no_quorum,       errc::unknown_outcome, errc::overloaded,
                               errc::session_expired, errc::not_founded,     errc::moved,
                               errc::shutting_down,   errc::disk_full,       errc::state_differs};
  return std::ranges::find(failures, code) == std::end(failures);
}

/// Measures write gaps: what a client notices of a node that dies. A gap begins when a write is acknowledged while others wait, or
/// when the first one begins to wait; it ends with the next acknowledgement, whatever was refused meanwhile.
/// Invariant: a gap is under way as long as anything waits, and from a failure on until nobody has tried again for `lapses_after`.
class write_gaps {
public:
  static constexpr std::chrono::seconds lapses_after{30};

  /// A write has been handed on.
  void begin(time_point now) {
    if (waiting_++ == 0 && (!since_ || now - failed_at_ > lapses_after))
      since_ = now;
  }
  /// So many of them have come to their end.
  void end(std::size_t acknowledged, std::size_t failed, time_point now) {
    waiting_ -= std::min(waiting_, acknowledged + failed);
    if (failed > 0)
      failed_at_ = now;
    if (acknowledged == 0)
      return;
    if (since_) {
      const auto gap = now - *since_;
      all_.add(gap);
      longest_ = std::max(longest_, gap);
      const auto second = std::chrono::floor<std::chrono::seconds>(now);
      auto& place = recent_[static_cast<std::size_t>(second.count()) % recent_.size()];
      place = {second, place.first == second ? std::max(place.second, gap) : gap};
    }
    since_ = waiting_ > 0 ? std::optional{now} : std::nullopt;
  }

  [[nodiscard]] const time_counts& all() const { return all_; }
  /// How long the one under way has lasted; 0: there is none.
  [[nodiscard]] duration open(time_point now) const {
    const auto lapsed = waiting_ == 0 && now - failed_at_ > lapses_after;
    return since_ && !lapsed ? now - *since_ : duration{0};
  }
  /// The longest since this was last asked, with the one under way.
  [[nodiscard]] duration take_longest(time_point now) {
    return std::max(std::exchange(longest_, duration{0}), open(now));
  }

  /// The longest that has ended within the last minute, or is under way: whoever asks once a minute misses none.
  [[nodiscard]] duration recent(time_point now) const {
    auto longest = open(now);
    for (const auto& [second, gap] : recent_)
      if (now - second <= std::chrono::seconds{61})  // it may have ended late in its second
        longest = std::max(longest, gap);
    return longest;
  }

private:
  time_counts all_;
  std::array<std::pair<std::chrono::seconds, duration>, 64> recent_{};  ///< the longest of each second
  std::size_t waiting_ = 0;
  std::optional<time_point> since_;
  time_point failed_at_{};
  duration longest_{};
};

}  // namespace quorate
