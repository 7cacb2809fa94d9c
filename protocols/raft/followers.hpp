// SPDX-License-Identifier: BSD-3-Clause
// What a leader knows of each other member.
#pragma once

#include "protocols/raft/ports.hpp"
#include "protocols/repeat_gate.hpp"

#include <deque>

namespace quorate::raft {

/// How far a follower's log is the same as the leader's, and what is on its way to it. Dissertation, section 10.2.1.
struct follower {
  node_id node;
  place match = 0;       ///< the same up to here, and durable there
  place next = 1;        ///< to be sent next
  place told = 0;        ///< the commit index that it has been told
  place announced = 0;   ///< the same for entries that it has not acknowledged, which it may have ignored
  bool probing = true;   ///< where the logs meet is not known: one small message at a time
  bool reading = false;  ///< its next entry's bytes are being read
  bool slow = false;     ///< as it last said
  time_point heard{};
  time_point heard_directly{};  ///< its last response to a heartbeat that was not relayed
  time_point relay_chosen{};
  bool relay_works = false;  ///< it has responded through the present relay

  std::deque<std::size_t> sizes;  ///< of the entries before `next` that were sent and not acknowledged
  std::size_t bytes = 0;          ///< all of them
  duration silence{};             ///< to wait before the next repeat
  time_point repeat_at{};
  repeat_gate gate;

  [[nodiscard]] bool waits() const { return probing || next > match + 1; }

  void sent(std::size_t size) {
    sizes.push_back(size);
    bytes += size;
    ++next;
  }
  /// It has all up to `upto`. \returns false where that is no news
  bool acknowledge(place upto) {
    while (!sizes.empty() && next - sizes.size() <= upto) {
      bytes -= sizes.front();
      sizes.pop_front();
    }
    // Also the answer to a probe may be one that says more than was asked.
    if (probing && upto + 1 >= next) {
      probing = false;
      next = upto + 1;
    }
    next = std::max(next, upto + 1);
    if (upto <= match)
      return false;
    match = upto;
    return true;
  }
  /// Begins anew at `from`. \pre from > match
  void probe(place from) {
    probing = true;
    next = from;
    sizes.clear();
    bytes = 0;
  }
};

}  // namespace quorate::raft
