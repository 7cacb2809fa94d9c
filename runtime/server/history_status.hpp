// SPDX-License-Identifier: BSD-3-Clause
// Gathers what GET /cluster says about a node's history.
#pragma once

#include "runtime/observe/cluster_page.hpp"
#include "runtime/recovery/history_watch.hpp"
#include "runtime/recovery/node_storage.hpp"

namespace quorate {

/// Returns nothing before the node has a cluster. `applied` is the replica's index. The state is read only after a conflict,
/// so that the page does not depend on a slow or damaged store. Without `reads_disk`, the result lacks the folders and keys.
[[nodiscard]] std::optional<history_facts> history_status(const node_storage& storage, history_watch& peers,
                                                          std::string_view machine, std::uint64_t applied,
                                                          bool reads_disk);

}  // namespace quorate
