// SPDX-License-Identifier: BSD-3-Clause
// Asks other nodes, at their HTTP ports, what they have.
#pragma once

#include "runtime/members/start_decision.hpp"
#include "runtime/recovery/joining.hpp"
#include "runtime/spec/cluster_spec.hpp"

#include <chrono>
#include <map>

namespace quorate {

/// Only a node of `member.cluster` counts, and only the node `name` unless that is empty. Blocks for a few seconds at most.
[[nodiscard]] peer_report report_of_node(const member_to_ask& member, const std::string& name);

/// Sets `is_loading`. Messages name a loading peer, so one whose name is unknown is named by its address.
void mark_as_loading(peer_report& peer);

class peer_survey {
public:
  /// `targets` are the nodes named by --join, if any. It also says how nodes are reached.
  peer_survey(const cluster_spec& spec, const std::string& self, member_to_ask targets);

  /// Asks the targets and the configured voters. Asks the other nodes too, a few at a time, as long as all are empty.
  [[nodiscard]] std::vector<peer_report> of_all() const { return of_first(nodes_.size()); }
  [[nodiscard]] std::vector<peer_report> of_join_targets() const { return of_first(targets_); }

  /// Marks silent peers as loading if a recent call saw them load. A peer that has loaded its data hands its
  /// port to another server, and may miss a survey just before it can form a majority.
  void remember_loading(std::vector<peer_report>& peers);

private:
  [[nodiscard]] std::vector<peer_report> of_first(std::size_t count) const;

  member_to_ask how_;
  std::vector<std::pair<std::string, std::string>>
      nodes_;  ///< addresses and names, in the order in which they are asked
  std::size_t targets_ = 0;
  std::map<std::string, std::chrono::steady_clock::time_point> loading_until_;  ///< by address
};

}  // namespace quorate
