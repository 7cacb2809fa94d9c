// SPDX-License-Identifier: BSD-3-Clause
// The states that a replica passes while its feed is not waiting for one.
#pragma once

#include "actors/ids.hpp"
#include "actors/store.hpp"

#include <chrono>
#include <memory>
#include <utility>
#include <vector>

namespace quorate {

/// The feed asks for a view every few milliseconds. In between, events can be written, compacted and erased.
/// The views in this backlog still have them, so that compaction never ends a stream that keeps up.
class feed_backlog {
public:
  using view_list = std::vector<std::shared_ptr<const store_view>>;

  static constexpr std::size_t views_max = 4'096;
  /// A feed that has not asked again for this long has no subscribers.
  static constexpr std::chrono::seconds kept_for{2};

  /// Whether the feed wants a backlog; see watch_state::wants_backlog.
  void set_wanted(bool wanted) { wanted_ = wanted; }

  /// Call after each batch, if the feed is not waiting.
  void add(const changing_state& state, time_point now) {
    expire(now);
    if (wanted_ && now < until_ && views_.size() < views_max)
      views_.push_back(state.view());
  }

  /// Call when the feed is sent a view. Returns the views since the last call, oldest first.
  [[nodiscard]] view_list take(time_point now) {
    until_ = now + kept_for;
    return std::exchange(views_, {});
  }

  /// Call periodically.
  void expire(time_point now) {
    if (now >= until_)
      views_.clear();
  }

private:
  view_list views_;
  time_point until_{};
  bool wanted_ = false;
};

}  // namespace quorate
