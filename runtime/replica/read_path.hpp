// SPDX-License-Identifier: BSD-3-Clause
// Decides when a linearizable read may run.
#pragma once

#include "runtime/replica/pending_reads.hpp"
#include "runtime/replica/replica_view.hpp"

namespace quorate {

/// A member's reads wait for a barrier of its protocol. An observer's wait for a read point, for which a member runs a barrier.
/// Invariant: a read is released only when the visible state has every write that was acknowledged before it arrived.
class read_path {
public:
  [[nodiscard]] pending_reads& pending() { return pending_; }
  [[nodiscard]] bool empty() const { return pending_.empty(); }
  /// Tells the pending reads the protocol's limit and the current round trips.
  void update_links(const replica_view& group);
  /// The open barrier, if it should be requested again.
  [[nodiscard]] std::optional<barrier> overdue(const replica_view& group, time_point now) const;
  /// Sends the request to the learner, or at an observer to a member.
  void request(const barrier& wanted, const replica_view& group, replica_out& o);
  /// Returns the members in turn.
  [[nodiscard]] node_id next_member(const replica_view& group);

  /// The reads of this barrier may run once the state has reached `at`. The first point of a barrier counts.
  void add_point(token id, log_index at);
  /// After a seal, other members may have acknowledged writes that the old epoch's barriers do not cover.
  void void_points() { points_.clear(); }
  /// Returns the reads whose points the state has reached; nothing if there is no such point.
  [[nodiscard]] std::optional<std::vector<query>> take_due(const replica_view& group, time_point now);

  /// Whether this request of an observer already waits for its barrier.
  [[nodiscard]] bool has_request(node_id from, const wire::ReadPoint& msg) const;
  /// Replaces the observer's previous request. Returns the barrier to request.
  [[nodiscard]] std::optional<barrier> add_request(node_id from, const wire::ReadPoint& msg, time_point now);
  /// Completes a released read that this class has added. Returns false for any other.
  [[nodiscard]] bool complete(token id, log_index next, replica_out& o);

  /// After a start, this replica may be behind a state that it has shown, so it answers probes only once it has passed a
  /// barrier. This adds a read for that purpose if one is needed, and returns whether it did.
  [[nodiscard]] bool add_first_read();
  [[nodiscard]] bool has_passed_barrier() const { return passed_barrier_; }
  void answer_probe(node_id from, const wire::ReadPoint& msg, log_index next, replica_out& o) const;
  /// Whether the waiting reads may try to overtake the running batch; see read_probe. Sets a timer if it is too early.
  [[nodiscard]] bool may_probe(const replica_view& group, replica_out& o) const;
  void begin_probe(read_probe& probe, const replica_view& group, replica_out& o);

  /// Forgets all reads. Returns the barrier that cancels the open one.
  [[nodiscard]] std::optional<barrier> stop();
  void verify() const { pending_.verify(); }

private:
  [[nodiscard]] node_id point_source(token id, const replica_view& group, time_point now);

  pending_reads pending_;
  /// The observers' requests, by the IDs under which they wait among the reads.
  std::map<token, std::pair<node_id, wire::ReadPoint>> requests_;
  std::deque<std::pair<token, log_index>> points_;  ///< ascending by token
  token last_requested_;                            ///< at an observer
  std::uint64_t turns_ = 0;
  std::uint64_t probes_ = 0;
  bool passed_barrier_ = false;
};

}  // namespace quorate
