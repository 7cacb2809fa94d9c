// SPDX-License-Identifier: BSD-3-Clause
// Chooses the holder of a shard that gets a call.
#pragma once

#include "runtime/routing/member_trials.hpp"
#include "runtime/routing/routing_context.hpp"

#include <vector>

namespace quorate {

/// Keeps what each holder last reported. A holder that is unreachable, silent or refusing gets probes instead
/// of calls, and only while there are calls that it would get otherwise. So a write does not leave for a node
/// that is known to refuse it. A member that is behind the others gets calls only if no other can take them.
class shard_holders {
public:
  struct choice {
    node_id node{};  ///< 0: none can take the call now
    errc refusal =
        errc::ok;  ///< then no_quorum or disk_full if that is established, or ok if it is not known yet

    [[nodiscard]] bool found() const { return node != node_id{}; }
  };

  shard_holders(routing_context& context, const shard_route& route);

  void update(const shard_route& route);
  /// Returns the first usable holder, or for a read the router's own node if it is a member. A member that is
  /// much nearer than the first takes its place. With `after`, the search starts behind that node. Sends the
  /// probes that are due.
  [[nodiscard]] choice choose(call_kind kind, time_point now, node_id after = {});
  /// Like `choose`, for the first attempt of calls whose end is passed to `record`. It may choose a member on trial.
  [[nodiscard]] choice choose_first(call_kind kind, time_point now);
  void record(call_kind kind, node_id first, time_point sent, time_point now);
  /// Whether a stream should leave this member for the next, because it is behind or other calls have left it.
  [[nodiscard]] bool is_passed_over(node_id node, time_point now);
  /// The lag that the node has just reported. While it has a queue, probes keep that up to date.
  [[nodiscard]] lag_status recent_lag(node_id node, time_point now);
  void report(node_id node, const shard_status& status, time_point now);
  /// The node responds but does not complete calls, so others are preferred for a while.
  void avoid(node_id node, time_point now);
  /// The group is a new child, which may start at any moment. For a while, the pause does not grow.
  void expect_start(time_point now);
  /// A call has completed.
  void progress() { pause_ = pause_min; }
  /// The time that a call to this node needs for the round trips alone, with a margin: to the node, and from
  /// there to a majority of the shard.
  [[nodiscard]] duration timeout_min(node_id node) const;
  /// The same for the farthest holder.
  [[nodiscard]] duration timeout_min() const;
  /// How long to wait before choosing again if no holder was found.
  [[nodiscard]] duration pause() const { return pause_; }
  /// Whether a choice has found no holder since the last call.
  [[nodiscard]] bool take_blocked() { return std::exchange(blocked_, false); }
  [[nodiscard]] const shard_route& route() const { return route_; }

private:
  static constexpr duration pause_min = std::chrono::milliseconds{5};

  struct holder {
    node_id node;
    const node_observations* seen = nullptr;
    bool member = false;
    shard_status status = {};
    time_point reported = distant_past;
    time_point probed = distant_past;
    time_point awaited_since = distant_future;  ///< the first probe that it has not answered
    time_point avoided_until = distant_past;

    [[nodiscard]] bool behind() const { return status.may.lag.pace != member_pace::current; }
  };

  /// The position of the member that gets calls first.
  [[nodiscard]] std::size_t preferred() const;
  /// The size of `holders_` if it is no holder.
  [[nodiscard]] std::size_t position(node_id node) const;
  /// The member that gets such calls while all are equally quick.
  [[nodiscard]] node_id home(call_kind kind) const;
  [[nodiscard]] member_trials& trials(call_kind kind) { return kind == call_kind::read ? reads_ : writes_; }
  /// Whether the hints suggest that the shard has no majority or no room.
  [[nodiscard]] bool in_doubt() const;
  [[nodiscard]] errc refusal(call_kind kind, time_point now) const;
  /// Returns whether a probe was due.
  bool probe(holder& h, duration interval, time_point now);

  routing_context& context_;
  shard_route route_;
  std::vector<holder> holders_;  ///< in the route's order
  member_trials writes_;
  member_trials reads_;  ///< linearizable ones
  duration pause_ = pause_min;
  time_point starting_until_ = distant_past;
  bool blocked_ = false;
};

}  // namespace quorate
