// SPDX-License-Identifier: BSD-3-Clause
// What a balancer knows of each node.
#pragma once

#include "actors/ensure.hpp"
#include "balancers/messages.hpp"

namespace quorate::balancers {

/// The `fill_percent` of a member that is slow or lagging. Nodes of older releases take it for full.
inline constexpr std::uint32_t slow_member_fill = 2'000;

/// An account per member: whether it may be picked, and what it owes.
/// Invariant: outstanding is what was handed over and has not come back through feedback; never below 0.
class accounts {
public:
  /// `outstanding_max`: commands of ours with one node; at that it is full.
  accounts(const std::vector<node_id>& members, node_id self, std::uint64_t outstanding_max);

  /// Whether this node is a member itself.
  [[nodiscard]] bool votes_here() const { return all_.at(self_).votes; }
  /// Whether this node's commands go only to others: it has no vote, or is slow while another member can take them.
  [[nodiscard]] bool forwards() const { return !votes_here() || is_passed_over(all_.at(self_)); }
  /// Others are members now. Of those that are none any more nothing comes back.
  void count(const std::vector<node_id>& members);
  /// \returns the nodes that could be reached until now.
  std::vector<node_id> see(const nodes_seen& msg);
  void learn(const feedback& msg);
  void hand_over(node_id node);
  /// Another policy begins: shares are counted anew.
  void begin();

  /// Those that may be picked, but for these.
  [[nodiscard]] std::vector<candidate> pickable(const std::vector<node_id>& avoid) const;
  [[nodiscard]] const candidate& of(node_id node) const { return all_.at(node).known; }
  [[nodiscard]] bool full(node_id node) const;
  [[nodiscard]] std::map<node_id, balancer_stats::account> figures() const;

  void verify(node_id self) const;

private:
  friend struct testing::spoil<accounts>;

  struct account {
    candidate known;
    bool reachable = false;
    bool member = true;  ///< or this node
    bool votes = true;   ///< a command can be ordered there
    std::uint32_t fill_percent = 0;
    std::uint64_t taken = 0;
    std::uint64_t failed = 0;
  };

  [[nodiscard]] bool full(const account& a) const;
  [[nodiscard]] bool is_passed_over(const account& a) const;

  node_id self_;
  std::map<node_id, account> all_;
  std::uint64_t outstanding_max_;
};

}  // namespace quorate::balancers
