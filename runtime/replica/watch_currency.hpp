// SPDX-License-Identifier: BSD-3-Clause
// Decides whether a replica is current enough to serve watches.
#pragma once

#include "actors/ids.hpp"
#include "runtime/replica/peer_progress.hpp"

#include <deque>
#include <optional>
#include <string>
#include <vector>

namespace quorate {

/// A replica is current as of a time if it has heard from a majority of the members since then, and has applied everything that
/// any member had reported. Members report their progress at least once a second, so this needs no messages of its own.
class watch_currency {
public:
  /// A replica that has not been current for this long is stale.
  static constexpr std::chrono::seconds lag_max{5};
  /// How long a new watch waits on a stale replica, so that one round of reports can arrive after a partition has healed.
  static constexpr std::chrono::milliseconds opening_wait{1'500};

  /// Call periodically, with the index that the replica applies next. The first call counts as current.
  void update(time_point now, log_index next, node_id self, const std::vector<node_id>& members,
              const peer_progress& peers);
  /// The first watch has been opened.
  void watch_opened(time_point now) { opened_at_ = now; }

  [[nodiscard]] bool stale() const { return stale_; }
  /// Whether the first watch should still wait, although the replica is stale.
  [[nodiscard]] bool may_wait(time_point now) const { return now - opened_at_ < opening_wait; }
  /// An error message for clients. \pre stale()
  [[nodiscard]] std::string reason() const;

private:
  struct report {
    time_point at;   ///< a majority has been heard since then
    log_index next;  ///< the highest index that a member had reported
  };

  std::deque<report> unreached_;  ///< ascending by time, and no older than `lag_max`
  std::optional<time_point> current_at_;
  time_point opened_at_{};
  bool stale_ = false;
};

}  // namespace quorate
