// SPDX-License-Identifier: BSD-3-Clause
// The checks that every run has, whatever the protocol and the state machine.
#pragma once

#include "runtime/replica/sessions.hpp"
#include "tests/harness/core/ledger.hpp"

#include <set>

namespace quorate::testing {

/// Agreement, validity, integrity: learners deliver the same batches at the same cursors in the same order,
/// without gaps, and nothing that no client has asked for.
[[nodiscard]] std::unique_ptr<check> delivery_check(verdict& result, const ledger& ordered);

/// A built-in protocol orders a command twice only after a fast-forward has passed it, or after it was handed to another
/// node. It fails as "delivery", and "repeats" in `without` switches off this part alone.
[[nodiscard]] std::unique_ptr<check> repeat_check(verdict& result, const ledger& ordered);

/// Replicas change their states in the same way at the same index, one index after the other; at an index all
/// states are equal, however they came there; and so they are at the end.
[[nodiscard]] std::unique_ptr<check> state_check(verdict& result);

/// A node comes back from a crash at least as far as it has told others to be durable: its replica where it
/// stood, its founding where it was.
[[nodiscard]] std::unique_ptr<check> restart_check(verdict& result);

/// Replicas execute what was delivered at an index, once, and of it exactly what a dumb model of the sessions
/// lets through; they answer what they have executed, and never in two ways.
[[nodiscard]] std::unique_ptr<check> execution_check(verdict& result, const ledger& ordered,
                                                     const session_limits& limits, bool users = false);

/// What a client was told would never be executed never is, and was not.
[[nodiscard]] std::unique_ptr<check> refusal_check(verdict& result);

/// A barrier is reached, and a read runs, behind everything that was acknowledged before it was asked for.
[[nodiscard]] std::unique_ptr<check> barrier_check(verdict& result, const ledger& ordered);

/// Nothing is to be forgotten that is not durably applied on a majority.
[[nodiscard]] std::unique_ptr<check> forget_check(verdict& result, const ledger& ordered,
                                                  std::size_t members);

/// When the faults are over, what a proposer was asked for, and did not give back, is ordered.
[[nodiscard]] std::unique_ptr<check> proposal_check(verdict& result, const ledger& ordered);

/// All nodes are founded with the same members and their very disks; of a node a role hears its member's disk
/// only, and no boot earlier than one that it has heard.
[[nodiscard]] std::unique_ptr<check> origin_check(verdict& result);

/// A node that lost its disk takes no part in the group.
[[nodiscard]] std::unique_ptr<check> wiped_check(verdict& result);

/// Epochs begin in one way on all nodes; no role speaks in one before all that lies below is durable on its node; none is
/// retired before a majority of the next one's members has all before that; no number has two disks.
[[nodiscard]] std::unique_ptr<check> epoch_check(verdict& result);

/// A protocol's check that sees the first epoch, and others of its kind for the later ones.
[[nodiscard]] std::unique_ptr<check> check_by_epoch(verdict& result, std::unique_ptr<check> first);

/// The checks of each epoch's protocol, for a shard that begins with `first`.
[[nodiscard]] std::unique_ptr<check> protocol_checks_by_epoch(verdict& result, const wire::Epoch& first);

/// No role notes an error.
[[nodiscard]] std::unique_ptr<check> note_check(verdict& result);

/// What the checks must know about a group.
struct checked_group {
  std::size_t members = 0;  ///< of the first epoch
  session_limits sessions;
  bool users = false;
  const wire::Epoch* restored = nullptr;  ///< the first epoch, if the group starts from a backup
};
/// Adds a ledger and the checks above that do not depend on the protocol, except those named in `without`.
void add_group_checks(watchers& to, verdict& result, const checked_group& group,
                      const std::set<std::string, std::less<>>& without);

}  // namespace quorate::testing
