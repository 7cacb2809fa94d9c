// SPDX-License-Identifier: BSD-3-Clause
// Tells whether a shard's replica still lacks what it missed while it was down or paused.
#pragma once

#include "actors/messages.pb.h"
#include "runtime/replica/peer_progress.hpp"
#include "runtime/shards/replica_messages.hpp"

#include <algorithm>

namespace quorate {

/// The lag of a replica that follows its log does not count, so the result changes only a few times per pause.
class catch_up_gap {
public:
  explicit catch_up_gap(node_id self) : self_(self) {}

  /// Call it with each progress report of a peer.
  void heard(node_id from) {
    if (!closed_)
      heard_.insert(from);
  }

  [[nodiscard]] bool is_behind(const shard_assignment& assigned, const wire::Epoch& record, log_index next,
                               const peer_progress& peers) {
    if (assigned.paused) {
      closed_ = false;
      heard_.clear();
    }
    if (closed_)
      return false;
    if (!peers.ahead_of(next).empty())
      return true;
    closed_ = !assigned.paused && std::ranges::all_of(record.members(), [&](const wire::Member& member) {
      const node_id node{member.id()};
      return node == self_ || heard_.contains(node) || assigned.unreachable.contains(node);
    });
    return false;
  }

private:
  node_id self_;
  bool closed_ = false;
  std::set<node_id> heard_;  ///< since the start or the last pause
};

}  // namespace quorate
