// SPDX-License-Identifier: BSD-3-Clause
// How the shard map takes back the shards that have outlived a forced recovery or a restore of group 0.
//
//   holder                      group 0                               the shard
//     |---Claim{row, epoch}------>| the lost row gets a plan for          |
//     |<--------map---------------| the members of that epoch             |
//     |------------------------------------------------------------------>| orders the plan, with its own majority
//     |---Report{plan, epoch}---->| the row is no longer lost             |
//
// A claim may be outdated, and so may the map. Neither is trusted: while a row is lost, no replica starts or is erased, and
// no request is routed. Only a majority of the shard's newest epoch can order the plan, and it has every acknowledged write.
#pragma once

#include "runtime/shards/map_editor.hpp"

namespace quorate {

/// The feature level from which nodes return to a recovered cluster with their IDs and their replicas.
inline constexpr std::uint32_t shard_claims_level = 6;

/// Whether `take_claim` would change the map. `record` is group 0's.
[[nodiscard]] bool is_new_claim(const shard_map& map, const wire::Epoch& record, const shards::Claim& claim);

/// Gives the claimed group a lost row with a new plan, unless the map has removed the group or knows better. A group or a
/// keyspace that the map does not know is added. It takes the place of an older one that is lost, and otherwise goes into a
/// keyspace "NAME-recovered", so a claim never displaces a shard that serves. For splits, see map_split_claims.hpp.
void take_claim(map_editor& editor, const shards::Claim& claim);

/// What a lost row waits for, and the remedies. \pre row.lost()
[[nodiscard]] std::string why_lost(const shards::Shard& row, const cluster_nodes& nodes);

}  // namespace quorate
