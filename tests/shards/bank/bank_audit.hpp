// SPDX-License-Identifier: BSD-3-Clause
// Compares what the bank's groups have recorded with a sequential model.
#pragma once

#include "runtime/framework/effects/effects.pb.h"
#include "tests/harness/sim/simulator.hpp"
#include "tests/shards/bank/bank.hpp"

namespace quorate::testing::bank {

/// One group's final state, and the operations that clients sent to it.
struct group_books {
  Statement statement;
  effect_wire::Head head;
  std::vector<std::uint64_t> events;  ///< the IDs of their credits
  std::vector<operation> operations;  ///< of clients
  effect_wire::DeadLetters dead = {};
  bool is_joined = false;  ///< of several shards: only the entries of each account are in order
};

/// What the scenario's clocks allow to conclude.
struct time_bounds {
  bool never_ahead = true;    ///< a majority of each group's clocks is not ahead
  bool never_behind = false;  ///< a majority is right, and always reachable
  bool all_right = false;
  /// By the ID of its hold: the true calendar time at which a timer first ran on any replica.
  std::map<std::uint64_t, std::int64_t> first_runs_ms = {};
};

/// The checks "time", "real time", "timers", "atomicity", "events" and "consumers".
void audit_group(const group_books& books, const time_bounds& bounds, verdict& result);

/// Does `audit_group` for the shards of a keyspace that has been split, and returns them joined into one group. A child's
/// entries from before the split are in the history of its parent's first descendant. \pre they are in the order of the shards
[[nodiscard]] group_books audit_split_keyspace(std::span<const group_books> shards, const time_bounds& bounds,
                                               verdict& result);

/// The checks "messages", "versions", "failures" and "money". `is_restored` tells whether an account's group has lost a part of its history.
void audit_transfers(std::span<const group_books> groups,
                     const std::function<bool(const std::string&)>& is_restored, verdict& result);

/// Returns the request if the operation is a worker's.
[[nodiscard]] std::optional<effect_wire::Request::Consume> consume_of(const operation& op);

}  // namespace quorate::testing::bank
