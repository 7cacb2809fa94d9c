// SPDX-License-Identifier: BSD-3-Clause
// Requests that cover all nodes of the cluster.
#pragma once

#include "runtime/ports/gateway/survey_backend.hpp"
#include "runtime/ports/http/http_page.hpp"

#include <functional>
#include <optional>
#include <string>

namespace quorate::pages {

/// Returns the survey if the request has `all_nodes=true`, or the error if that parameter is wrong.
[[nodiscard]] std::optional<page_result> survey_if_asked(survey_topic topic, const page_request& asked,
                                                         const edge_backend& node);

/// Returns the request that sends a POST to `target` at the other nodes, and then calls `execute_here` on any thread.
/// This node comes last because a request may end its process.
[[nodiscard]] page_result relay_to_others(const std::string& target,
                                          const std::function<void()>& execute_here,
                                          const page_request& asked, const edge_backend& node);

}  // namespace quorate::pages
