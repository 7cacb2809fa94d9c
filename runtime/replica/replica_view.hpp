// SPDX-License-Identifier: BSD-3-Clause
// What a replica's parts may know of it, and what they may send.
#pragma once

#include "actors/members.hpp"
#include "balancers/messages.hpp"
#include "protocols/messages.hpp"
#include "runtime/members/epoch_lookup.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/messages/client_traffic.hpp"
#include "runtime/messages/clock_messages.hpp"
#include "runtime/messages/feed_messages.hpp"
#include "runtime/messages/local_messages.hpp"
#include "runtime/messages/program_messages.hpp"
#include "runtime/replica/batch_execution.hpp"
#include "runtime/replica/epoch_roster.hpp"
#include "runtime/replica/quarantine.hpp"
#include "runtime/shards/keyspace_messages.hpp"
#include "runtime/shards/shard_view.hpp"

namespace quorate {

template <>
inline constexpr role_kind destination_of<wire::Applied> = role_kind::replica;
template <>
inline constexpr role_kind destination_of<wire::ReadPoint> = role_kind::replica;

/// Most messages use `send_now`: a request reveals nothing, and a majority has each executed batch on disk.
using replica_out =
    outbox<propose, withdraw_proposal, step_aside, fast_forward, forget, barrier, announce_commits, outcomes,
           withdrawn, read_job, query_results, wire::Applied, wire::ReadPoint, catch_up, log_part, log_gone,
           came_to, other_begun, peer_lags, hash_state, replica_stats, replica_load, ready, client_outcomes,
           quarantined, stop_serving, serve_again, state_moved, clock_moved, handover, epoch_began,
           record_changed, epochs_retired, not_a_member, client_replies, cluster_changed, shard_progress,
           shard_sleeps, client_requests, keyspace_requests, lag_status, wire::ResultExchange>;

namespace replica_timers {

inline constexpr timer_tag tick{1};
inline constexpr timer_tag next_barrier{2};
inline constexpr timer_tag probe{3};
inline constexpr timer_tag show_batch{4};
inline constexpr timer_tag await_result{5};
inline constexpr timer_tag wake_up{40};
inline constexpr timer_tag run_effects{41};
inline constexpr timer_tag watch_timers{42};
inline constexpr timer_tag expire_cuts{43};

}  // namespace replica_timers

class result_confirmation;

inline constexpr std::string_view why_disputed = "the members' states differ, and no majority agrees; not "
                                                 "executed. Start the missing members, or see quorate doctor";

/// A part gets this for one call, and does not keep it.
struct replica_view {
  const replica_setup& setup;
  const batch_execution& state;
  const epoch_lifecycle& epochs;
  const epoch_roster& roster;
  const peer_progress& peers;
  const quorate::quarantine& quarantine;
  result_confirmation* confirmation = nullptr;  ///< null unless the replica knows its program
  bool is_disputed =
      false;  ///< the members' states differ, and neither a majority nor a person has chosen one
  bool may_hide_events = true;  ///< see state_moved

  [[nodiscard]] node_id self() const { return setup.self; }
  [[nodiscard]] log_index next() const { return state.point().next; }
  [[nodiscard]] epoch_id epoch() const { return epoch_id{state.record().number()}; }
  /// Addresses the protocol's roles in the newest epoch.
  [[nodiscard]] aim to_epoch() const { return {std::nullopt, epoch()}; }
  /// A shard's replica that returns to a node replays epochs in which an erased one has voted. It is no member of those.
  [[nodiscard]] bool is_member() const { return epochs.votes_in(state.record()); }
  /// Whether this node follows the log without a vote.
  [[nodiscard]] bool follows() const { return observer_with_id(state.record(), self()) != nullptr; }
  [[nodiscard]] bool takes_commands() const { return !quarantine.active() && is_member(); }
  [[nodiscard]] bool takes_reads() const { return !quarantine.active() && (is_member() || follows()); }
  [[nodiscard]] payload why_moved() const {
    return payload{"this node is not a member; members are " + names_of(state.record())};
  }
  [[nodiscard]] std::vector<node_id> other_members() const {
    auto members = ids_of(roster.members);
    std::erase(members, self());
    return members;
  }
  /// Raises a timeout to what the links to the members need.
  [[nodiscard]] duration timeout(duration at_least) const {
    return setup.account->suspect_after(at_least, ids_of(roster.members));
  }
};

}  // namespace quorate
