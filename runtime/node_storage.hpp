// SPDX-License-Identifier: BSD-3-Clause
// Opens a node's journal and state, and handles a damaged state.
#pragma once

#include "runtime/running_node.hpp"

namespace quorate {

/// Opens `node.journal` and `node.state`, sized for the file system.
///
/// A damaged state is set aside for one that the node can rebuild from its log or from a peer (state_restore.hpp). If it
/// has neither, the files stay as they are and the error names the remedy. Damage that is found while the node runs
/// restarts the process, which verifies the files and then comes to the same decision.
/// Errors: corrupt, bad_config, in_use, io_failed. \pre `node.disk` has begun its boot
[[nodiscard]] status open_storage(running_node& node, rocks_store::tuning sizes);

}  // namespace quorate
