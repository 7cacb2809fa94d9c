// SPDX-License-Identifier: BSD-3-Clause
// Measures the time that a shard's replicated clocks miss while they rest.
#pragma once

#include "actors/state_machine.hpp"
#include "runtime/replica/command_intake.hpp"

#include <map>

namespace quorate {

/// A clock with only distant deadlines rests, so that its shard can sleep. Each replica measures the time since it saw
/// that, and proposes to skip it (machine_extensions::skip_clock): before a request, shortly before the deadline, and now
/// and then as a checkpoint, since the measurement is lost if all replicas restart. All times are the node's.
///
/// Invariant: no deadline is reached early. A skip applies only to the version of the clock that was observed, so every
/// deadline was set before the observation, and the skip is less than the time that has passed since.
class resting_clocks {
public:
  /// A clock rests only if its next deadline is at least this far off.
  static constexpr std::uint64_t distance_ms_min = 10'000;

  struct skip {
    machine_clock clock;
    std::uint64_t to_ms = 0;
    std::uint64_t rest_until_ms = 0;  ///< 0: the clock runs again
  };

  explicit resting_clocks(node_id self) : self_(self) {}

  /// The state has these clocks at `now`.
  void observe(const std::vector<machine_clock>& clocks, time_point now);
  /// Makes a checkpoint due: whatever has woken the shard, such as a peer's restart, may reach this replica next.
  void woke();

  /// Whether a read would see a resting clock further behind than a running one can be.
  [[nodiscard]] bool lags(time_point now) const;
  /// The skips that make all clocks run again, except those returned a moment ago.
  [[nodiscard]] std::vector<skip> resume(time_point now);
  /// The skips that the passage of time calls for. They are repeated until the state shows them.
  [[nodiscard]] std::vector<skip> take_due(time_point now);
  /// When `take_due` next returns a skip; nothing if no clock rests.
  [[nodiscard]] std::optional<time_point> next_due() const;

  /// Observes the replica's state, once for each index. \pre the group is a shard
  void observe_state(const replica_view& group, time_point now);
  /// Puts the commands that make resting clocks run in front of a proposal.
  void resume_before(propose& fresh, command_intake& intake, const replica_view& group, time_point now);
  /// The commands for the skips that are due; nothing if this replica may not propose any. \pre the group is a shard
  [[nodiscard]] std::optional<propose> due_commands(command_intake& intake, const replica_view& group,
                                                    time_point now);
  /// Before the shard sleeps: sets the alarm for the next skip.
  void set_wake_up(const replica_view& group, replica_out& o) const;

  /// Keeps a linearizable read back until the clocks have caught up. Returns whether it did.
  [[nodiscard]] bool hold(const query& read, const replica_view& group, const replica_out& o);
  [[nodiscard]] bool holds_reads() const { return !held_reads_.empty(); }
  void drop_reads(const std::vector<token>& ids);
  /// Returns the held reads once the clocks have caught up, or the reads have waited too long.
  [[nodiscard]] std::vector<query> release_reads(const replica_out& o);

private:
  /// A version of a clock that has been seen resting.
  struct rest {
    machine_clock clock;
    time_point began{};  ///< the first observation
    time_point base_at{};
    std::uint64_t base_ms = 0;  ///< the clock's value at `base_at`
    time_point checkpoint_at{};
    std::optional<time_point> resumed_at;
    std::optional<time_point> proposed_at;  ///< by `take_due`

    [[nodiscard]] bool rests() const { return clock.rests_until_ms != 0; }
    /// The value to which the clock may be moved.
    [[nodiscard]] std::uint64_t allowed_ms(time_point now) const;
    /// When the clock must run again, to meet its deadline.
    [[nodiscard]] time_point ends_at() const;
    [[nodiscard]] time_point due_at() const;
  };

  node_id self_;
  std::map<service_id, rest> rests_;
  std::optional<log_index> observed_at_;
  std::vector<query> held_reads_;
  time_point held_until_{};  ///< on the group's clock
};

}  // namespace quorate
