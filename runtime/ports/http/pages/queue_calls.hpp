// SPDX-License-Identifier: BSD-3-Clause
// What the routes of task queues share.
#pragma once

#include "runtime/framework/queues/queue_requests.hpp"
#include "runtime/ports/http/http_page.hpp"

#include <set>

namespace quorate::pages {

/// Returns the full names of the types that this program's workflows perform as tasks.
[[nodiscard]] const std::set<std::string>& task_types();
/// Returns the error if the path names no workflow, or if the cluster has no task queues yet.
[[nodiscard]] std::optional<http_answer> refuse_queues(const page_request& asked, const edge_backend& node);
/// The call ignores an Idempotency-Key, because a remembered response would lack the tasks of a claim.
[[nodiscard]] own_request queue_call(const page_request& asked, std::string_view queue,
                                     const queue_wire::Message& message,
                                     std::function<http_answer(std::string_view body)> answer);

}  // namespace quorate::pages
