// SPDX-License-Identifier: BSD-3-Clause
// How a node with data returns to a cluster that has gone on without it.
#pragma once

#include "runtime/recovery/node_storage.hpp"

namespace quorate {

/// Moves the node to the later history of `welcome`. Its shard replicas stay, and group 0's state is saved in a snapshot file
/// in the data directory. `machine` is the name of the cluster's state machine. Errors: io_failed.
/// Durability: one commit of the journal decides it, and `finish_return` completes it after a crash.
/// \pre the state has all of the journal's log, and `welcome` lists the node as an observer
[[nodiscard]] status return_to_history(const node_storage& storage, const wire::Hello& welcome,
                                       std::string_view machine, node_logger& log);

/// Empties group 0's state if it still belongs to the history that the node has left. Errors: io_failed.
[[nodiscard]] status finish_return(const node_storage& storage);

}  // namespace quorate
