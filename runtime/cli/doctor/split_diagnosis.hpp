// SPDX-License-Identifier: BSD-3-Clause
// The rules of `quorate doctor` for splits, and for keyspaces that need one. Each appends to `findings`.
#pragma once

#include "runtime/cli/doctor/diagnosis.hpp"

namespace quorate::cli {

/// Reports a split that is in progress or blocked, or else the refusal of the last one.
void check_split(const keyspace_info& keyspace, std::vector<finding>& findings);

/// Warns if there are fewer replicas than `holders`, the nodes that are up and take replicas. Otherwise the
/// planner gives each node some.
void check_unused_nodes(const std::vector<keyspace_info>& keyspaces, const std::set<std::string>& holders,
                        std::vector<finding>& findings);

/// Recommends the splits that the planner would make on so many `nodes` if the keyspaces had shards = auto.
/// Skips a keyspace that `check_unused_nodes` has already named in `findings`.
void check_shard_counts(const std::vector<keyspace_info>& keyspaces, std::size_t nodes,
                        std::vector<finding>& findings);

}  // namespace quorate::cli
