// SPDX-License-Identifier: BSD-3-Clause
// Decides when a member proposes its shard's next plan or end mark.
#pragma once

#include "actors/messages.pb.h"
#include "runtime/replica/catch_up_rounds.hpp"
#include "runtime/replica/peer_progress.hpp"
#include "runtime/replica/proposal_schedule.hpp"

#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace quorate {

/// Every member has one. Whether a change counts is decided where it is executed (`execute_change`).
/// Invariant: a node is added only after it has reported a saved assignment of this plan or a later one. Otherwise it could
/// vote in the new epoch and then erase its replica because of an older row.
/// Before it proposes a plan, every joining node and a majority of the new members must answer one round of probes. A
/// progress report may be seconds old, and a shard that is handed to a dead node cannot be taken back.
class shard_mover {
public:
  /// A wire::Applied with this `question` is to be sent to these nodes.
  struct probe {
    std::uint64_t id = 0;
    std::vector<node_id> to;
  };

  explicit shard_mover(node_id self, boot_id boot = {}) : self_(self), boot_(boot), schedule_(self) {}

  /// Takes the assignment that a node has saved, and its answer to a probe, from its progress report.
  void heard(node_id from, const wire::Applied& msg);
  /// The change to propose now, if any. \pre this node is a member of `record`
  [[nodiscard]] std::optional<wire::Change> next_change(const shard_assignment& assigned,
                                                        const wire::Epoch& record, log_index next,
                                                        const peer_progress& peers, time_point now);
  /// The probe that `next_change` has begun, once.
  [[nodiscard]] std::optional<probe> take_probe() { return std::exchange(unsent_, std::nullopt); }

private:
  struct probe_round {
    std::uint64_t id = 0;
    time_point ends{};
    std::set<node_id> answered = {};
  };

  /// Whether the current round has enough answers. Begins another one if it has ended without them.
  [[nodiscard]] bool target_has_answered(const shards::Shard& row, const wire::Epoch& record, time_point now);
  [[nodiscard]] bool target_is_ready(const shard_assignment& assigned, const wire::Epoch& record,
                                     log_index next, const peer_progress& peers, time_point now);

  node_id self_;
  boot_id boot_;
  std::uint64_t probes_ = 0;                   ///< rounds since the start
  std::map<node_id, std::uint64_t> assigned_;  ///< the newest plan that each node has saved
  std::uint64_t plan_ = 0;                     ///< that the fields below belong to
  std::map<node_id, catch_up_rounds> joiners_;
  proposal_schedule schedule_;
  std::optional<probe_round> round_;
  unsigned rounds_failed_ = 0;  ///< in a row
  std::optional<probe> unsent_;
};

}  // namespace quorate
