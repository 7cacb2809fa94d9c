// SPDX-License-Identifier: BSD-3-Clause
// The response of a node that may not know its cluster's feature level.
#pragma once

#include "runtime/ports/gateway/edge_backend.hpp"
#include "runtime/ports/http/http_answer.hpp"

namespace quorate {

/// Returns `answer`, unless it is `not_spoken` from a node that may not know the cluster's feature level yet. The client
/// then gets an error after which it tries another node.
[[nodiscard]] http_answer unless_level_is_outdated(http_answer answer, const edge_backend& node);

}  // namespace quorate
