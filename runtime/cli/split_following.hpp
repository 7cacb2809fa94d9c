// SPDX-License-Identifier: BSD-3-Clause
// Continues the work on a shard in its successors when the keyspace is split.
#pragma once

#include "runtime/cli/asking.hpp"

#include <functional>

namespace quorate::cli {

/// Calls `work` for the shard that `scope` names. If that is refused because of a split, calls it for each shard that
/// has those keys now, so `work` must be safe to begin again. Without a count in `scope`, the refusal is thrown.
void follow_splits(const common& scope, const std::function<void(const common&)>& work);

}  // namespace quorate::cli
