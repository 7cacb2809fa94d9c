// SPDX-License-Identifier: BSD-3-Clause
// What the routes under /workflows share.
#pragma once

#include "runtime/framework/replicated/actor_request.hpp"
#include "runtime/ports/http/http_page.hpp"

namespace quorate::pages {

/// Returns the error if this cluster cannot run a workflow of this name.
[[nodiscard]] std::optional<http_answer> refuse_workflow(std::string_view name, const edge_backend& node);
[[nodiscard]] own_request workflow_call(actor_request encoded,
                                        std::function<http_answer(std::string_view body)> answer);
/// Whether the user may read all keys of the actor that the request names.
[[nodiscard]] bool may_read_all_keys(const page_request& asked, const edge_backend& node);
/// Selects the events of the run with this qualified key.
[[nodiscard]] stream_wish events_of_run(const std::string& key);
/// Returns the result of `answer` for the body of the row's event, if that has this type and `stream` selects it.
[[nodiscard]] std::optional<http_answer>
answer_to_run_event(const feed_row& row, const stream_wish& stream, std::string_view type,
                    const std::function<std::optional<http_answer>(const std::string& body)>& answer);

}  // namespace quorate::pages
