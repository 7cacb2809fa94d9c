// SPDX-License-Identifier: BSD-3-Clause
// Keeps results of user code within a replica until a majority has computed the same.
#pragma once

#include "runtime/replica/confirmation_gate.hpp"
#include "runtime/replica/divergence_detector.hpp"
#include "runtime/replica/hash_witnesses.hpp"
#include "runtime/replica/replica_view.hpp"

namespace quorate {

/// A part of the replica. After a batch with user code, each member sends its state's hash to the batch's proposer, and to the
/// replicas that have subscribed because they hold something.
/// Invariants: messages and events pass only once a majority has had the state that they come from. While the group
/// `shows_only_confirmed`, so do responses and linearizable reads.
/// Durability: a member's hash is sent, and counts, only once the batch's record would survive the death of its process.
/// Source: docs/internals/programs.md.
class result_confirmation {
public:
  /// At the start, and after a snapshot has replaced the state.
  void begin(const replica_view& group, effects& o);
  /// After each batch, before its responses. `is_chosen`: a majority has voted for its result.
  void executed(node_id proposer, bool is_chosen, const replica_view& group, effects& o);
  /// Takes a CONFIRM or a SUBSCRIBE. `own` has this replica's hashes.
  void on(node_id from, const wire::ResultExchange& msg, const divergence_detector& own,
          const replica_view& group, effects& o);
  /// The members' periodic reports have shown that a majority has had the state at `end`.
  void confirm(log_index end, effects& o) { gate_.confirm(end, o); }
  void tick(const replica_view& group, effects& o);
  /// The replica stops serving.
  void give_up(const payload& why, effects& o) { gate_.give_up_before(time_point::max(), why, o); }

  [[nodiscard]] bool is_open() const { return gate_.is_open(); }
  [[nodiscard]] bool holds_messages() const { return gate_.holds_messages(); }
  [[nodiscard]] bool holds_results() const { return holds_results_ && !gate_.is_open(); }

  /// For a message that its sender repeats if it is given up.
  void hold_request(box message, const replica_view& group, effects& o);
  /// Sends `outcomes`, `client_outcomes`, a `read_job` or a `state_moved` once it is confirmed, or else an error.
  void hold(node_id to, box message, const replica_view& group, effects& o);

private:
  void subscribe(const replica_view& group, effects& o);
  void renew_subscription(const replica_view& group, effects& o);

  confirmation_gate gate_;
  hash_witnesses witnesses_;
  bool holds_results_ = false;
  bool has_programs_ = false;
  bool is_proposer_ = false;  ///< of the last required batch, whose hashes thus come unasked
  epoch_id epoch_;
  std::optional<time_point> subscribed_at_;
  log_index required_at_tick_;
  std::map<node_id, time_point> subscribers_;  ///< with the end of their subscription
};

/// Sends a result that may depend on user code: at once, unless it has to wait for a confirmation.
template <class Message>
void show_result(node_id to, Message message, const replica_view& group, replica_out& o) {
  if (group.confirmation != nullptr && group.confirmation->holds_results())
    group.confirmation->hold(to, box::of(std::move(message)), group, o);
  else
    o.send_now(to, std::move(message));
}

}  // namespace quorate
