// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/replica_lag.hpp"

#include <algorithm>

namespace quorate {

replica_state replica_lag::update(const wire::Epoch& record, log_index next, const peer_progress& peers,
                                  const std::set<node_id>& unreachable, time_point now) {
  int heard = 0;
  auto furthest = next;
  for (const auto& one : record.members()) {
    const node_id node{one.id()};
    heard += node == self_ || peers.heard_at(node) ? 1 : 0;
    if (!unreachable.contains(node) && !peers.quarantined().contains(node))
      furthest = std::max(furthest, peers.applied(node));
  }
  if (!target_) {
    if (2 * heard <= record.members_size())
      return replica_state::starting;
    target_ = furthest;
    target_set_at_ = now;
  }
  const auto in_time = now - target_set_at_ <= lag_max;
  if (next >= std::min(*target_, furthest)) {
    caught_up_ = caught_up_ || in_time || next == furthest;
    target_ = furthest;
    target_set_at_ = now;
  } else if (!in_time) {
    caught_up_ = false;
  }
  if (furthest.value - next.value > batches_behind_max)
    caught_up_ = false;
  return caught_up_ ? replica_state::serving : replica_state::catching_up;
}

}  // namespace quorate
