// SPDX-License-Identifier: BSD-3-Clause
// Decides which member of a group does a job that any of them could do.
#pragma once

#include "actors/members.hpp"

#include <algorithm>
#include <optional>
#include <span>

namespace quorate {

/// The members of a group, as one of them sees them.
struct duty_roster {
  node_id self;
  std::span<const member> members;
  duration patience{};
  node_id first =
      {};  ///< the member that gets the group's writes, and so learns of new work first; none in group 0
  bool is_slow = false;  ///< `self` is behind the others
};

/// The member that made the last progress goes on. The others join in, one more after each `patience` without
/// progress, and stop when they see another's progress. So several may work at once, and the job must tolerate that.
///
/// The first member always works, and another keeper now and then lets it go ahead, so the job returns to it. A slow member
/// joins in last.
class duty_turn {
public:
  /// Returns from when on `self` should work. `progress` changes whenever a member, `keeper`, has done some of the job.
  /// \pre there is work
  [[nodiscard]] time_point begins(const duty_roster& group, node_id keeper, std::uint64_t progress,
                                  time_point now) {
    const auto has_rested = !progress_;
    if (progress_ != progress)
      waiting_since_ = now;
    progress_ = progress;
    const auto count = std::ssize(group.members);
    const auto place = [&](node_id node) {
      return std::ranges::find(group.members, node, &member::id) - group.members.begin();
    };
    if (group.is_slow)
      return waiting_since_ + group.patience * count;
    if (group.self == group.first)
      return waiting_since_;
    const auto has_first = place(group.first) != count;
    if (has_first && place(keeper) == count)
      keeper = group.first;
    // While work does not end, the first member makes some of the progress anyway.
    if (has_first && keeper == group.self && has_rested && now >= yields_again_at_) {
      yields_until_ = now + group.patience / 10;
      yields_again_at_ = now + group.patience * 10;
    }
    // A keeper that is no member has the place `count`, which stands for the lowest.
    return std::max(yields_until_,
                    waiting_since_ + group.patience * ((place(group.self) + count - place(keeper)) % count));
  }

  /// There is no work.
  void rest() { progress_.reset(); }

private:
  std::optional<std::uint64_t> progress_;
  time_point waiting_since_{};
  time_point yields_until_{};
  time_point yields_again_at_{};
};

}  // namespace quorate
