// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/observe/round_trip_matrix.hpp"

#include <algorithm>
#include <vector>

namespace quorate {

std::optional<round_trip_row> round_trips_of(node_id node, node_id self,
                                             const status_board::contents& board) {
  const auto& peers = board.peers.peers;
  std::map<node_id, duration> measured;
  if (node == self) {
    for (const auto& [other, peer] : peers)
      if (peer.reachable && peer.round_trip > duration{})
        measured[other] = peer.round_trip;
  } else {
    const auto peer = peers.find(node);
    if (peer == peers.end() || !peer->second.reachable || !peer->second.figures ||
        peer->second.figures->round_trips().empty())
      return std::nullopt;
    for (const auto& one : peer->second.figures->round_trips())
      measured[node_id{one.node()}] = std::chrono::microseconds{one.microseconds()};
  }
  round_trip_row row;
  std::vector<duration> votes;
  for (const auto& m : board.members) {
    if (m.id == node)
      votes.emplace_back(0);
    else if (const auto found = measured.find(m.id); found != measured.end())
      votes.push_back(row.to[m.id] = found->second);
  }
  std::ranges::sort(votes);
  if (const auto last_needed = board.members.size() / 2; last_needed < votes.size())
    row.quorum = votes[last_needed];
  return row;
}

}  // namespace quorate
