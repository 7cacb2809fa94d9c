// SPDX-License-Identifier: BSD-3-Clause
// What a replica does when the members' hash chains differ in a group with user code.
#pragma once

#include "runtime/replica/dispute_inquiry.hpp"
#include "runtime/replica/repeated_proposal.hpp"
#include "runtime/replica/replica_view.hpp"

namespace quorate {

/// It runs an inquiry, and then puts the dispute into the log. From there on a majority agrees on each result, so the same handler
/// cannot make the replicas differ again.
class dispute_duties {
public:
  /// Takes each verdict of the divergence detector. `from` is the last position at which this replica has agreed with a majority.
  void observe(bool chains_differ, log_index from, const replica_view& group, effects& o);
  /// Takes a DIGESTS.
  void heard(node_id from, const wire::ResultExchange& msg, const replica_view& group, effects& o);
  void tick(const replica_view& group, effects& o);
  /// An administrator has decided an open dispute. Does nothing unless `winner` is among the possible ones.
  void name_winner(node_id winner, const replica_view& group, time_point now);
  /// A snapshot has replaced the state.
  void state_replaced() { open_.reset(); }

  /// Whether the inquiry still needs this replica's log, which a repair or a truncation would erase.
  [[nodiscard]] bool needs_log(time_point now) const;
  /// Whether no state is known to hold, although the members have had time to report.
  [[nodiscard]] bool is_undecided(time_point now) const;
  /// If it is undecided: the members that are up and have executed the disputed batch. No other can repair the rest.
  [[nodiscard]] std::optional<std::vector<node_id>> possible_winners(const replica_view& group,
                                                                     time_point now) const;
  /// The member whose state replaces this one's, and the first differing batch.
  [[nodiscard]] std::optional<std::pair<node_id, log_index>> lost_to(node_id self) const;
  /// Returns a wire::ProgramCommand while a decided dispute is missing from `programs`.
  [[nodiscard]] std::optional<payload> take_command(const wire::ProgramState& programs, time_point now);

private:
  struct open_dispute {
    dispute_inquiry inquiry;
    time_point since;
    std::optional<node_id> winner = {};
    bool is_reported = false;
  };

  void inquire(const replica_view& group, effects& o) const;
  void report(time_point now);

  std::optional<open_dispute> open_;
  repeated_proposal unlisted_;
};

}  // namespace quorate
