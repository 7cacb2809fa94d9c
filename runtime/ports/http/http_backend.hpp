// SPDX-License-Identifier: BSD-3-Clause
// Presents a node's interfaces to HTTP handlers.
#pragma once

#include "runtime/ports/gateway/edge_backend.hpp"
#include "runtime/ports/http/http_answer.hpp"

namespace quorate {

/// Returns a function table that forwards to the three interfaces, which must outlive it.
/// The console is served only if `console_files` is set.
[[nodiscard]] edge_backend http_backend(data_backend& data, admin_backend& admin, monitor_backend& monitor,
                                        std::optional<web_file> (*console_files)(std::string_view name));

/// Returns `answer`, unless it is `not_spoken` from a node that may not know the cluster's feature level yet. The client
/// then gets an error after which it tries another node.
[[nodiscard]] http_answer unless_level_is_outdated(http_answer answer, const edge_backend& node);

}  // namespace quorate
