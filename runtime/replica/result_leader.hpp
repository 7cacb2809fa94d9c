// SPDX-License-Identifier: BSD-3-Clause
// Chooses the member whose handlers compute the results that a group agrees on.
#pragma once

#include "runtime/replica/result_votes.hpp"

namespace quorate {

/// The leader keeps its role unless it is absent, or a member with the group's program can replace one with another. Then the
/// first such member takes over. One that a call has crashed alone comes last. Safety does not depend on this choice.
class result_leader {
public:
  result_leader(node_id self, std::uint64_t program) : self_(self), program_(program) {}

  void asked(node_id peer, time_point now);
  void heard(node_id from, const wire::ResultExchange& msg, log_index next, time_point now);
  /// Counts the peers as absent that have not responded, or not reached `next`, within `patience`.
  void update(log_index next, duration waited, duration patience, time_point now);

  /// `leader` owns the highest ballot. \pre this replica could lead
  [[nodiscard]] bool is_own_turn(const result_position& at, const wire::ProgramState& programs,
                                 node_id leader) const;
  /// Whether a majority, counting this replica, has been heard since then.
  [[nodiscard]] bool has_heard_majority(const result_position& at, time_point since) const;
  /// The responsive peers with a sound state beyond `next`.
  [[nodiscard]] std::vector<node_id> ahead_of(log_index next) const;
  [[nodiscard]] bool is_silent(node_id peer) const;
  /// False if it is silent, behind or unable to lead.
  [[nodiscard]] bool is_present(node_id member) const;

private:
  struct peer_status {
    log_index next;
    std::uint64_t program = 0;  ///< 0 until it is heard
    bool is_sound = true;
    bool is_silent = false;
    bool is_absent = false;  ///< until it can lead, and has caught up
    std::optional<time_point> unanswered_since;
    std::optional<time_point> heard_at;
  };

  [[nodiscard]] std::uint64_t program_of(node_id member, const wire::ProgramState& programs) const;

  node_id self_;
  std::uint64_t program_;
  std::map<node_id, peer_status> peers_;
};

}  // namespace quorate
