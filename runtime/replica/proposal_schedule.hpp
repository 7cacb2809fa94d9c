// SPDX-License-Identifier: BSD-3-Clause
// Decides which member proposes a change of a shard's record, and when it repeats it.
#pragma once

#include "actors/messages.pb.h"
#include "runtime/shards/replica_messages.hpp"

#include <algorithm>
#include <optional>
#include <utility>

namespace quorate {

/// The first reachable member proposes at once and the others after a delay, so a change goes on when a member dies.
class proposal_schedule {
public:
  static constexpr duration stagger = std::chrono::milliseconds{500};  ///< between one member and the next
  static constexpr duration repeat_after = std::chrono::seconds{1};

  explicit proposal_schedule(node_id self) : self_(self) {}

  /// Begins with another change.
  void restart() { *this = proposal_schedule{self_}; }
  /// The change is not due at present, so the delay starts again.
  void postpone() { due_since_.reset(); }
  /// Records that the change is due, and returns whether this member should propose it now.
  [[nodiscard]] bool is_turn(const shard_assignment& assigned, const wire::Epoch& record, time_point now) {
    const auto since = due_since_.value_or(now);
    due_since_ = since;
    const auto rank = std::ranges::count_if(record.members(), [&](const wire::Member& m) {
      return m.id() < self_.value && !assigned.unreachable.contains(node_id{m.id()});
    });
    return now - since >= rank * stagger && (!proposed_at_ || now - *proposed_at_ >= repeat_after);
  }
  void proposed(time_point now) { proposed_at_ = now; }

private:
  node_id self_;
  std::optional<time_point> due_since_;
  std::optional<time_point> proposed_at_;
};

}  // namespace quorate
