// SPDX-License-Identifier: BSD-3-Clause
// Decides when a member proposes its shard's next plan or end mark.
#pragma once

#include "actors/messages.pb.h"
#include "runtime/replica/catch_up_rounds.hpp"
#include "runtime/replica/peer_progress.hpp"
#include "runtime/shards/replica_messages.hpp"

#include <map>
#include <optional>

namespace quorate {

/// Every member has one. The first reachable member acts at once and the others after a delay, so a move goes on
/// when a member dies. Whether a change counts is decided where it is executed (`execute_change`).
/// Invariant: a node is added only after it has reported a saved assignment of this plan or a later one. Otherwise it could
/// vote in the new epoch and then erase its replica because of an older row.
class shard_mover {
public:
  explicit shard_mover(node_id self) : self_(self) {}

  /// Takes the assignment that a node has saved from its progress report.
  void heard(node_id from, const wire::Applied& msg);
  /// The change to propose now, if any. \pre this node is a member of `record`
  [[nodiscard]] std::optional<wire::Change> next_change(const shard_assignment& assigned,
                                                        const wire::Epoch& record, log_index next,
                                                        const peer_progress& peers, time_point now);

private:
  [[nodiscard]] bool target_is_ready(const shard_assignment& assigned, const wire::Epoch& record,
                                     log_index next, const peer_progress& peers, time_point now);

  node_id self_;
  std::map<node_id, std::uint64_t> assigned_;  ///< the newest plan that each node has saved
  std::uint64_t plan_ = 0;                     ///< that the fields below belong to
  std::map<node_id, catch_up_rounds> joiners_;
  std::optional<time_point> ready_since_;
  std::optional<time_point> proposed_at_;
};

}  // namespace quorate
