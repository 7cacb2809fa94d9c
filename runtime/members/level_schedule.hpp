// SPDX-License-Identifier: BSD-3-Clause
// Decides when a cluster raises its feature level by itself.
#pragma once

#include "actors/ids.hpp"
#include "actors/messages.pb.h"

#include <map>
#include <optional>
#include <string>

/// Each node reports how long it still wants to wait, and a member raises the level once all nodes report 0. So one node can hold the level,
/// and one wrong clock cannot hasten it.
namespace quorate::level_schedule {

/// The oldest release that a cluster can roll back to supports this level, so there is no reason to wait below it.
inline constexpr std::uint32_t rollback_level = 9;
/// The wait of a node whose operator holds the level.
inline constexpr std::uint32_t held = UINT32_MAX;

/// Returns the level that the cluster takes next. It is the present one unless all nodes have reported a higher one.
[[nodiscard]] std::uint32_t next_level(const wire::Epoch& record);

struct outlook {
  std::uint32_t level = 0;              ///< that the cluster is to reach; 0: it has this program's highest
  std::optional<std::uint32_t> wait_s;  ///< until then; unset while there is an obstacle
  std::string obstacle = {};

  [[nodiscard]] bool is_due() const { return wait_s == 0U; }
};

/// `waits_s` has the recent reports, including this node's. `newest` is this program's highest level.
[[nodiscard]] outlook outlook_of(const wire::Epoch& record, const std::map<node_id, std::uint32_t>& waits_s,
                                 std::uint32_t newest);

}  // namespace quorate::level_schedule
