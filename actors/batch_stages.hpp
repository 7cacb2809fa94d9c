// SPDX-License-Identifier: BSD-3-Clause
// What a batch has waited for, at one node.
#pragma once

#include "actors/outbox.hpp"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

namespace quorate {

/// When a batch reached each stage; 0: it did not, or not at this node.
using reached_stages = std::array<time_point, batch_stages>;

/// What the batch waited for, in order, and until when; 0: unknown. "proposer": for its turn to be proposed, "own disk", "majority": of votes,
/// and for all before it, "executed".
[[nodiscard]] inline std::array<std::pair<std::string_view, time_point>, 4>
waits_of(const reached_stages& reached) {
  const auto at = [&](batch_stage stage) { return reached[static_cast<std::size_t>(stage)]; };
  const auto chosen = at(batch_stage::delivered);
  const auto proposed = at(batch_stage::proposed);
  const auto saving = at(batch_stage::saving);
  auto saved = at(batch_stage::saved);
  // A follower saves a batch only when it comes back from the leader. That wait is not the disk's.
  if (proposed != time_point{} && saving - proposed > saved - saving)
    saved = {};
  return {{{"proposer", proposed},
           // A majority may have voted before this node's own disk was done: then it was not waited for.
           {"own disk", chosen == time_point{} ? saved : std::min(saved, chosen)},
           {"majority", chosen},
           {"executed", at(batch_stage::executed)}}};
}

}  // namespace quorate
