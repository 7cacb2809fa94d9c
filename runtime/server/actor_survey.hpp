// SPDX-License-Identifier: BSD-3-Clause
// Reads the meters of a node's actors, and the backlog in the stores of its groups.
// Internal header: it may change in any release.
#pragma once

#include "actors/state_machine.hpp"
#include "runtime/observe/actor_figures.hpp"
#include "runtime/observe/shard_board.hpp"
#include "runtime/recovery/node_storage.hpp"

#include <mutex>

namespace quorate {

/// It reads the stores directly, so it wakes no shard and needs no majority. Thread-safe.
class actor_survey {
public:
  /// Starts the timing of the handlers. The references must outlive the object.
  actor_survey(const state_machine& machine, const node_storage& storage);

  /// With many shards, the groups' figures may be a few seconds old.
  [[nodiscard]] actor_figures figures(const shard_board::contents& shards) const;

private:
  [[nodiscard]] std::vector<actor_figures::group> read_groups(const shard_board::contents& shards) const;

  const state_machine& machine_;
  const node_storage& storage_;
  mutable std::mutex mutex_;  ///< guards the rest
  mutable std::vector<actor_figures::group> groups_;
  mutable std::chrono::steady_clock::time_point groups_expire_;
};

}  // namespace quorate
