// SPDX-License-Identifier: BSD-3-Clause
// An adversary that schedules the members' timers and messages while they compete for one position of the log.
#pragma once

#include "tests/harness/contract/contract_member.hpp"

namespace quorate::testing {

/// Most mistakes in agreement show only after several failed attempts at one position, and only if the decision does not
/// spread. So timers fire on one member at a time, many messages are held back, and old ones arrive in later attempts. The
/// first member to deliver is then cut off, and the others must come to the same batch without it.
class contract_contest {
public:
  /// \pre there are at least three members, and all are up
  contract_contest(contract_world& world, contract_log& log, std::deque<contract_member>& members)
      : world_(world), log_(log), members_(members) {}

  /// Contests one position after the other for about `steps` events. Meanwhile all messages must go to `transmit`.
  void run(std::uint64_t steps);
  void transmit(const origin& from, contract_member& to, const box& message);

private:
  struct sent_message {
    origin from;
    box message;
  };

  void begin_round();
  /// Makes random moves until a connected member has delivered the contested position, or gives up.
  void compete();
  /// Runs the member's timers until some journal is written, which is taken for the start of an attempt.
  void wake(contract_member& at);
  /// Delivers some of the earlier messages of one link, whether or not they have arrived before.
  void replay(node_id from, contract_member& to);
  void deliver(const sent_message& sent, contract_member& to);
  /// Ends early when `is_done` holds or there is a winner.
  void run_for(duration span, const std::function<bool()>& is_done);
  /// A connected member that has delivered the contested position, or null.
  [[nodiscard]] contract_member* winner();
  [[nodiscard]] contract_member& any_connected();

  contract_world& world_;
  contract_log& log_;
  std::deque<contract_member>& members_;
  std::size_t contested_ = 0;  ///< the number of batches before the position
  double replays_ = 0;         ///< percent of the moves
  double stays_ = 0;           ///< percent of the moves, which go to the member of the previous one
  std::set<node_id> cut_off_;
  std::map<std::pair<node_id, node_id>, std::vector<sent_message>> sent_;
};

}  // namespace quorate::testing
