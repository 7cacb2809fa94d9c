// SPDX-License-Identifier: BSD-3-Clause
// Tells a lost message from a long one that a poll has overtaken.
#pragma once

#include "actors/link_account.hpp"

#include <algorithm>

namespace quorate {

class resend_horizon {
public:
  /// The peer has responded to something that was sent after all messages below `position`. Returns the position below
  /// which a message that the peer lacks is lost.
  [[nodiscard]] std::uint64_t advance(const link_account& account, node_id peer, std::uint64_t position) {
    if (account.idle(peer)) {
      lost_below_ = std::max(lost_below_, position);
    } else if (account.taken(peer, mark_)) {
      lost_below_ = std::max(lost_below_, marked_);
      mark_ = account.handed(peer);
      marked_ = position;
    }
    return lost_below_;
  }

private:
  std::uint64_t lost_below_ = 0;
  std::uint64_t marked_ = 0;  ///< the messages below it lie before `mark_`
  link_account::mark mark_;
};

}  // namespace quorate
