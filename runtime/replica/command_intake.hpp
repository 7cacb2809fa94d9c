// SPDX-License-Identifier: BSD-3-Clause
// Tracks the commands that were submitted to a replica, until they are executed or withdrawn.
#pragma once

#include "runtime/replica/replica_view.hpp"
#include "runtime/replica/waiters.hpp"

#include <set>

namespace quorate {

/// Decides whether a command is refused, waits, is proposed again or can be withdrawn. The replica proposes what it returns.
/// Invariants: no waiting command has been executed. A command is reported as withdrawn only if no copy from this replica
/// can be executed. Each withdrawal of an edge gets a response.
class command_intake {
public:
  /// Answers the commands that are refused or known, and returns the new ones. A node without a vote hands these to a member,
  /// and answers its own clients when it executes the log. \pre no batch is running
  [[nodiscard]] propose take(node_id from, const submission& msg, const replica_view& group, replica_out& o);
  [[nodiscard]] propose take(node_id from, const client_submission& msg, const replica_view& group,
                             replica_out& o);
  /// Removes what the members' feature level cannot read.
  [[nodiscard]] static command as_ordered(const command& given, const replica_view& group);
  /// Makes a command of the replica itself, with a fresh ID.
  [[nodiscard]] command own_command(command_kind kind, payload body, const replica_view& group);

  [[nodiscard]] waiters& waiting() { return waiting_; }
  [[nodiscard]] std::size_t size() const { return waiting_.size(); }
  /// The waiting commands that cannot be proposed until the group's time is known, in the order of arrival.
  [[nodiscard]] std::vector<command>& unstamped() { return unstamped_; }

  struct withdrawal {
    node_id from;
    token id;  ///< the edge's; none for an external client
    std::vector<command_id> ids;
    std::string by = {};                      ///< the external client
    std::vector<command_id> unproposed = {};  ///< of `ids`: withdrawn before the proposer got them
  };
  void withdraw(withdrawal asked, const replica_view& group, replica_out& o);
  void on(const proposal_withdrawn& msg, replica_out& o);

  /// Returns all waiting commands for a new epoch. Call `repeat_withdrawals` after proposing them.
  [[nodiscard]] propose for_new_epoch();
  void repeat_withdrawals(const replica_view& group, replica_out& o);
  /// Returns the commands that a backup's hold may have skipped.
  [[nodiscard]] propose after_hold();
  /// Takes the waiting commands that a newly installed snapshot has, or may have, executed.
  [[nodiscard]] waiters::answers after_snapshot(const executor& state);
  /// Takes all waiting commands, with their outcomes, when this node is no member of the newest epoch.
  [[nodiscard]] waiters::answers turn_away(const payload& why);
  /// Forgets forwarded commands that their clients have stopped repeating. Call it regularly.
  void expire_forwarded(const replica_view& group, time_point now);
  /// Call when the waiting commands have been given up.
  void stop(replica_out& o);

  void verify(const replica_view& group) const;

private:
  /// Adds the command to `fresh`, or its outcome to `known`. A command that already waits goes to neither.
  void expect(waiters::waiter who, const replica_view& group, propose& fresh, std::vector<outcome>& known);
  /// The same on a node without a vote, where a command that already waits goes to `fresh` again.
  void forward(waiters::waiter who, const replica_view& group, propose& fresh, std::vector<outcome>& known,
               time_point now);
  [[nodiscard]] bool was_forwarded(const command_id& id) const;
  /// This is always safe: a client that still waits repeats its command.
  void drop_forwarded();
  void report(const withdrawal& asked, std::vector<command_id> taken, replica_out& o) const;

  waiters waiting_;
  std::vector<command> unstamped_;
  std::map<token, withdrawal> withdrawing_;  ///< asked of the proposer
  std::uint64_t withdrawals_ = 0;
  std::uint64_t own_commands_ = 0;
  /// Commands that were proposed again after a hold. The withdrawal of one copy says nothing about the other.
  std::set<command_id> proposed_twice_;
  /// The highest number of each session that went to a member. This replica cannot withdraw these commands.
  std::map<session_id, sequence> forwarded_;
  std::optional<time_point> forwarded_at_;
};

}  // namespace quorate
