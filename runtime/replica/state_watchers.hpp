// SPDX-License-Identifier: BSD-3-Clause
// Gives the feed and the timekeeper new views of the state.
#pragma once

#include "runtime/replica/feed_backlog.hpp"
#include "runtime/replica/replica_view.hpp"
#include "runtime/replica/watch_currency.hpp"

namespace quorate {

/// Each of the two has at most one request waiting, and gets one response to it.
/// Invariant: neither gets a view of a quarantined state.
class state_watchers {
public:
  void add(const watch_clock& msg) { clock_ = msg; }
  void add(const watch_state& msg, time_point now);
  [[nodiscard]] bool feed_waits() const { return feed_.has_value(); }
  /// Answers the requests that the state or the replica's condition allows.
  void notify(const replica_view& group, replica_out& o);
  /// Decides whether the replica is too stale for watches.
  void tick(const replica_view& group, time_point now);

  /// The read that stands for a request with a barrier.
  [[nodiscard]] static query read_for(const watch_state& msg);
  /// Sends the feed its view if the released read is such a one. Returns whether it is.
  [[nodiscard]] bool complete(token id, const replica_view& group, replica_out& o);

private:
  std::optional<watch_state> feed_;
  std::optional<watch_clock> clock_;
  watch_currency currency_;
  feed_backlog passed_;
};

}  // namespace quorate
