// SPDX-License-Identifier: BSD-3-Clause
// Spreads the first places of the shards' targets over the nodes.
#pragma once

#include "runtime/placement/placement.hpp"

namespace quorate {

/// Reorders targets so that each keyspace's first places are as even as its replicas allow, and then evens
/// those of all keyspaces together. The first node of a target batches the shard's writes, and so does most
/// of its work.
/// Source: N. Harvey, R. Ladner, L. Lovász, T. Tamir, "Semi-Matchings for Bipartite Graphs and Load
/// Balancing" (2003).
void even_first_places(std::vector<placement_keyspace>& keyspaces);

}  // namespace quorate
