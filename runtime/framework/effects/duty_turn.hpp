// SPDX-License-Identifier: BSD-3-Clause
// Decides which member of a group does a job that any of them could do.
// Internal header: it may change in any release.
#pragma once

#include "actors/members.hpp"

#include <algorithm>
#include <optional>
#include <span>

namespace quorate {

/// The member that made the last progress goes on. The others join in, one more after each `patience` without
/// progress, and stop when they see another's progress. So several may work at once, and the job must tolerate that.
class duty_turn {
public:
  /// Returns from when on `self` should work. `progress` changes whenever a member, `keeper`, has done some of the job.
  /// \pre there is work
  [[nodiscard]] time_point begins(node_id self, std::span<const member> members, node_id keeper,
                                  std::uint64_t progress, duration patience, time_point now) {
    if (progress_ != progress)
      waiting_since_ = now;
    progress_ = progress;
    const auto count = std::ssize(members);
    const auto place = [&](node_id node) {
      return std::ranges::find(members, node, &member::id) - members.begin();
    };
    // A keeper that is no member has the place `count`, which stands for the first.
    return waiting_since_ + patience * ((place(self) + count - place(keeper)) % count);
  }

  /// There is no work.
  void rest() { progress_.reset(); }

private:
  std::optional<std::uint64_t> progress_;
  time_point waiting_since_{};
};

}  // namespace quorate
