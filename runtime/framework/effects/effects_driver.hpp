// SPDX-License-Identifier: BSD-3-Clause
// Decides when a member of a group proposes its due timers and delivers its messages.
#pragma once

#include "actors/program_features.hpp"
#include "runtime/framework/effects/courier.hpp"
#include "runtime/framework/effects/duty_turn.hpp"
#include "runtime/framework/effects/erasure_sweep.hpp"
#include "runtime/framework/effects/event_retention.hpp"
#include "runtime/framework/effects/majority_clock.hpp"
#include "runtime/shards/shard_map.hpp"

namespace quorate {

/// A part of the replica. Tick and Deliver travel as requests, so that they wait while the disks are full. An Ack frees
/// space, and the replica proposes it directly.
/// Invariant: nothing is sent while no timer is due and there are no letters, or while the group is paused.
class effects_driver {
public:
  /// A shard stays awake for a timer that is due within this time.
  static constexpr duration awake_before_timer = std::chrono::seconds{10};
  /// Without progress for this long, the next member also runs timers or delivers messages.
  static constexpr duration patience_min = std::chrono::milliseconds{500};

  struct setup {
    node_id self;
    group_id group = {};
    shard_selector own_shard = {};
    std::vector<std::string> versioned_actors = {};  ///< those of this program whose version is above 1
    const program_features* program = nullptr;       ///< set in group 0, which records its schema
  };
  struct output {
    std::vector<client_request> requests;  ///< for group 0 unless they name a keyspace
    std::optional<payload> ack;
    time_point again_at = time_point::max();
    bool busy = false;              ///< the shard must not sleep
    bool begins_with_tick = false;  ///< the first request is one, and so stays within the group
  };

  /// `row` is null in group 0.
  [[nodiscard]] static setup setup_for(node_id self, const shards::Shard* row, const state_machine& machine);
  explicit effects_driver(setup given) : setup_(std::move(given)), clock_(setup_.self) {}

  [[nodiscard]] majority_clock& clock() { return clock_; }
  /// Gives the commands for actors their time, or moves them to `unstamped` while it is unknown. Returns whether the
  /// members have to be asked for their clocks. \pre `clock` has this node's time
  [[nodiscard]] bool stamp(std::vector<command>& fresh, std::vector<command>& unstamped,
                           const state_machine& machine, std::span<const member> members);

  /// `state` is the replica's whole store, and `next` its first batch that is not executed.
  void read_head(const store_view& state, log_index next);
  /// False only if `read_head` has seen that the state at this index has none.
  [[nodiscard]] bool may_have_erasures(log_index next) const { return has_erasures_ || read_at_ != next; }
  /// \pre `read_head` has seen this state, this node is one of `members`, and `clock` has its time
  [[nodiscard]] output step(const store_view& state, std::span<const member> members, duration patience,
                            time_point now);
  /// Returns a command that records more of this program's schema, if one is due. Stops the node if another program has
  /// recorded a conflicting one since this one's start.
  [[nodiscard]] std::optional<payload> record_schema(const store_view& state, duration patience,
                                                     time_point now, output& out);
  /// See duty_roster.
  void set_standing(node_id first, bool is_slow) {
    first_ = first;
    is_slow_ = is_slow;
  }
  void on(const client_reply& reply, time_point now);
  /// Forgets the pending work, while the replica is quarantined or no member, or its shard has ended.
  void stop();

  /// Decides whether to erase handled events. `now` also passes while the shard sleeps.
  [[nodiscard]] event_trimmer::output trim_events(store& state, std::span<const member> members,
                                                  time_point now);

  /// The time until the earliest timer of the last `step` is due, at most a day.
  [[nodiscard]] std::optional<duration> until_next_timer(std::span<const member> members);

  /// False until `read_head` has seen that the group has its secret.
  [[nodiscard]] bool has_secret() const { return has_secret_; }
  /// Frequent calls of these two are cheap.
  [[nodiscard]] erasure_duty sweep_erasures(const store_view& state,
                                            const effect_wire::ResponseErasure& responses,
                                            std::span<const member> members, time_point now);
  /// Returns the commands with those of this node's time zones that the group lacks, or has from an earlier database.
  [[nodiscard]] std::vector<payload> offer_time_zones(const store_view& state,
                                                      std::span<const member> members, time_point now);

private:
  token send(const shard_selector& to, effect_wire::Request request, output& out);
  void run_timers(std::span<const member> members, duration patience, time_point now, output& out);
  void carry_letters(const store_view& rows, std::span<const member> members, duration patience,
                     time_point now, output& out);

  setup setup_;
  majority_clock clock_;
  effect_wire::Head head_;
  std::optional<log_index> read_at_;
  std::uint64_t requests_ = 0;
  node_id first_{};
  bool is_slow_ = false;

  duty_turn ticking_;
  token tick_{};  ///< in flight, or 0
  time_point tick_at_{};
  recent_pace tick_pace_;
  std::uint64_t ticks_before_ = 0;  ///< Head::ticks when the last Tick was sent

  duty_turn carrying_;
  courier courier_{setup_.own_shard.keyspace};
  event_trimmer trimmer_;
  time_point record_at_{};
  bool has_secret_ = false;
  bool has_erasures_ = false;
  time_point sweep_at_ = time_point::min();
  time_point zones_at_ = time_point::min();
  int zones_offered_ = 0;
};

}  // namespace quorate
