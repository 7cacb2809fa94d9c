// SPDX-License-Identifier: BSD-3-Clause
// Visits the members of a shard's newest known epoch, without copying them.
#pragma once

#include "runtime/shards/shard_room.hpp"

namespace quorate {

/// Calls `visit` with each member of the epoch that `newest_epoch_of` describes, and returns that epoch's number.
template <class Visit>
epoch_id visit_newest_members(const shards::Shard& row, const reports_by_node& reports, const Visit& visit) {
  epoch_id number{row.stable_epoch()};
  const replica_report* newest = nullptr;
  // The map learns of an epoch only after a majority of its members has begun it, which may never happen.
  for (const auto& holder : row.holders())
    if (const auto* report = find_report(reports, node_id{holder.id()}, group_id{row.group()});
        report != nullptr && report->epoch > number) {
      newest = report;
      number = report->epoch;
    }
  if (newest == nullptr) {
    for (const auto id : row.stable_members())
      visit(node_id{id});
  } else if (newest->members.empty()) {
    // The reporting node has a newer map, in which the plan has finished.
    for (const auto& node : row.target())
      visit(node_id{node.id()});
  } else {
    for (const auto node : newest->members)
      visit(node);
  }
  return number;
}

}  // namespace quorate
