// SPDX-License-Identifier: BSD-3-Clause
// Decides whether a snapshot fits on the disk, and where it is staged.
#pragma once

#include "actors/disk_backed.hpp"
#include "runtime/replica/replica_view.hpp"

namespace quorate {

/// Invariant: the state is dropped to make room only if reachable nodes have a newer one.
class snapshot_staging {
public:
  /// Returns the response for sync. It calls `drop_state` if the snapshot fits only in place of the state.
  /// \pre no batch is running
  [[nodiscard]] other_begun begin(const begin_other& msg, const replica_view& group,
                                  const std::function<void()>& drop_state, replica_out& o);
  /// The index of the snapshot that sync is copying.
  [[nodiscard]] std::optional<log_index> staged_at() const {
    return staged_.expired() ? std::nullopt : std::optional{staged_at_};
  }

private:
  void make_room(disk_backed& disk, const begin_other& msg, const replica_view& group,
                 const std::function<void()>& drop_state, other_begun& answer, replica_out& o);

  std::weak_ptr<other_state> staged_;
  log_index staged_at_;
  time_point
      room_wanted_at_{};  ///< when the first snapshot was offered, or the state was last dropped for one
};

}  // namespace quorate
