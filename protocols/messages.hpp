// SPDX-License-Identifier: BSD-3-Clause
// The messages between a replica and the protocol that orders for it: the contract of protocols, as types (contract.hpp).
// They stay inside a node.
#pragma once

#include "actors/traffic.hpp"

namespace quorate {

/// Get these ordered. \post they are ordered sooner or later while a majority is up, in one place, unless
/// withdrawn.
struct propose {
  static constexpr std::string_view name = "propose";
  std::vector<command> commands;
  /// See `joins` in actors/shell/shell.hpp: what waits for the proposer in one turn is to be one batch.
  void join(propose more) {
    commands.insert(commands.end(), std::make_move_iterator(more.commands.begin()),
                    std::make_move_iterator(more.commands.end()));
  }
  /// So many outweigh what a batch costs by itself: more of them would only keep the members from working side by side.
  [[nodiscard]] bool full() const { return commands.size() >= 128; }
};

/// replica -> proposer: the commands that a deadline has passed. Answered by `proposal_withdrawn`.
struct withdraw_proposal {
  static constexpr std::string_view name = "withdraw_proposal";
  std::vector<command_id> ids;
  token id{};  ///< the question's name, the same in its answer
};

/// proposer -> replica: those of the asked that have never left this proposer. They never will. Always
/// answered.
struct proposal_withdrawn {
  static constexpr std::string_view name = "proposal_withdrawn";
  std::vector<command_id> ids;
  token id{};  ///< the question's name, the same in its answer
};

/// replica -> proposer: this node is about to stop. What only this member does for the others, one of them is to take over
/// now. Answered by `stepped_aside`.
struct step_aside {
  static constexpr std::string_view name = "step_aside";
  token id{};  ///< the question's name, the same in its answer
};

/// proposer -> replica: nobody has to wait for this member when it is gone; or it has waited long enough for that.
struct stepped_aside {
  static constexpr std::string_view name = "stepped_aside";
  token id{};  ///< the question's name, the same in its answer
};

/// learner -> replica: the next batch in order. Never a no-op.
struct delivered {
  static constexpr std::string_view name = "delivered";
  batch value;
  cursor at;
  std::uint64_t generation = 0;  ///< the last fast-forward that the learner had heard of
};

/// replica -> learner: everything up to `at` has come in another way. Deliveries of an older generation are
/// void.
struct fast_forward {
  static constexpr std::string_view name = "fast_forward";
  cursor at;
  std::uint64_t generation = 0;
};

/// replica -> acceptor: everything up to `at` may be forgotten (docs/internals/protocols.md).
struct forget {
  static constexpr std::string_view name = "forget";
  cursor at;
};

/// replica -> learner: put `reached` into the ordered output behind everything acknowledged before now.
struct barrier {
  static constexpr std::string_view name = "barrier";
  token id;
  /// Open barriers with this token or a higher one stay open; tokens ascend. 0: this one replaces them all.
  /// Always 0 unless the protocol's `barriers_max` is above 1. A reached barrier also stands for earlier ones.
  token keep_from{};
};

/// replica -> learner, only if the protocol `announces_lazily`: this node waits for the other members to execute its last batch.
struct announce_commits {
  static constexpr std::string_view name = "announce_commits";
};

/// learner -> replica.
struct reached {
  static constexpr std::string_view name = "reached";
  token id;
};

/// learner -> replica: others have forgotten what this member still needs; sync must serve it.
struct fell_behind {
  static constexpr std::string_view name = "fell_behind";
};

QUORATE_LOCAL_MESSAGE(propose, proposer)
QUORATE_LOCAL_MESSAGE(withdraw_proposal, proposer)
QUORATE_LOCAL_MESSAGE(proposal_withdrawn, replica)
QUORATE_LOCAL_MESSAGE(step_aside, proposer)
QUORATE_LOCAL_MESSAGE(stepped_aside, replica)
QUORATE_LOCAL_MESSAGE(delivered, replica)
QUORATE_LOCAL_MESSAGE(fast_forward, learner)
QUORATE_LOCAL_MESSAGE(forget, acceptor)
QUORATE_LOCAL_MESSAGE(barrier, learner)
QUORATE_LOCAL_MESSAGE(announce_commits, learner)
QUORATE_LOCAL_MESSAGE(reached, replica)
QUORATE_LOCAL_MESSAGE(fell_behind, replica)

}  // namespace quorate
