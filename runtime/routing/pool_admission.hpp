// SPDX-License-Identifier: BSD-3-Clause
// Decides which calls of pools a node admits.
#pragma once

#include "runtime/messages/pool_messages.hpp"
#include "runtime/routing/keyspace_admission.hpp"

#include <optional>

namespace quorate {

/// Checks the feature level, and that the user may write each call's "POOL/KEY". Calls bypass the log, so this is their only
/// authorization. Returns nothing if the decision should wait for a barrier of group 0, which it does not if `final`.
/// `view` is null before the first one.
[[nodiscard]] std::optional<admitted_calls> admit_pool_calls(const pool_submission& submitted,
                                                             const keyspace_admission& admission,
                                                             const shard_view* view, bool final,
                                                             time_point now);

}  // namespace quorate
