// SPDX-License-Identifier: BSD-3-Clause
// How far the members are, as they have told.
#pragma once

#include "actors/ids.hpp"

#include <map>
#include <optional>
#include <set>
#include <vector>

namespace quorate {

/// What each node last said of the log: how much it has applied, how much of it is durable, whether it serves anybody; and
/// whether this replica is stuck behind them.
class peer_progress {
public:
  peer_progress(node_id self, const std::vector<node_id>& members);

  /// An epoch with these members has begun. What others have told stays known: no number is ever another disk's.
  void count(const std::vector<node_id>& members);

  /// A node has applied all below `next`; `durable` of it would survive a crash. What is durable goes back only where a
  /// member is in quarantine, which owns to less.
  void heard(node_id from, log_index next, log_index durable, bool quarantined);

  [[nodiscard]] log_index applied(node_id node) const;
  /// Of every member.
  [[nodiscard]] const std::map<node_id, log_index>& durable() const { return durable_; }
  /// Of any node; 0 where it has told nothing.
  [[nodiscard]] log_index durable_of(node_id node) const;
  /// When it last told anything; nothing where it never has.
  [[nodiscard]] std::optional<time_point> heard_at(node_id node) const;
  void heard_now(node_id node, time_point now) { heard_at_[node] = now; }
  /// Other nodes that serve nobody.
  [[nodiscard]] const std::set<node_id>& quarantined() const { return quarantined_; }
  /// Other nodes that have more than this replica and serve, the one with the most first.
  [[nodiscard]] std::vector<node_id> ahead_of(log_index next) const;

  /// Other nodes that serve, and whose regular reports still arrive.
  [[nodiscard]] std::vector<node_id> alive(time_point now) const;

  /// A node has told that it stands there. \returns whether it has for a second, and lacks what this replica has; said once for
  /// each such time
  [[nodiscard]] bool lags(node_id node, log_index at, log_index own, time_point now);
  /// How much a node has to do besides, in steps that double, as it last said.
  void busy(node_id node, std::uint32_t steps) { busy_[node] = steps; }
  /// What sync is to know of these nodes: their work; and one without whom the members that this one hears are no majority
  /// counts as very busy.
  [[nodiscard]] std::map<node_id, std::uint32_t> burdens(const std::vector<node_id>& nodes,
                                                         time_point now) const;

  /// Records the verdict of lag_meter, also about this node.
  void set_lagging(node_id node, bool lagging);
  [[nodiscard]] bool is_lagging(node_id node) const { return behind_.contains(node); }
  /// A member votes in a new epoch only once it has executed the old one. Returns a lagging one of these next members, if
  /// without the votes of such members the group would survive fewer failures than now.
  [[nodiscard]] std::optional<node_id> vote_at_risk(const std::vector<node_id>& next_members,
                                                    time_point now) const;

  /// This replica begins at `next`.
  void begin(log_index next, time_point now);
  /// Now and then. `batches_arrive`: parts of a long batch are coming in from some member. \returns whether others have had
  /// more than this replica for long, and it has not moved: then sync is to help. Said once for each such time.
  [[nodiscard]] bool stuck(log_index next, bool batches_arrive, time_point now);
  /// Whether this replica has not moved since the last look.
  [[nodiscard]] bool stands_at(log_index next) const { return progress_ == next; }

private:
  node_id self_;
  std::map<node_id, log_index> applied_;
  std::map<node_id, log_index> durable_;         ///< of members
  std::map<node_id, log_index> others_durable_;  ///< of nodes that are none
  std::map<node_id, time_point> heard_at_;
  std::set<node_id> quarantined_;
  std::set<node_id> behind_;
  std::map<node_id, std::uint32_t> busy_;
  std::map<node_id, std::pair<log_index, time_point>> lagging_;
  log_index progress_;  ///< where this replica stood when it last moved
  time_point progress_at_{};
  time_point arrived_at_{};  ///< when part of a long batch last came in while it waited, not too long after
};

}  // namespace quorate
