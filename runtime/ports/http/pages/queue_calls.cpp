// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/pages/queue_calls.hpp"

#include "runtime/framework/replicated/event_types.hpp"
#include "runtime/ports/http/pages/pages.hpp"
#include "runtime/ports/http/pages/workflow_calls.hpp"

#include <utility>

namespace quorate::pages {

const std::set<std::string>& task_types() {
  static const auto types = [] {
    std::set<std::string> names;
    for (const auto name_of : flow_type_names<true>())
      names.insert(name_of());
    return names;
  }();
  return types;
}

std::optional<http_answer> refuse_queues(const page_request& asked, const edge_backend& node) {
  if (auto refusal = refuse_workflow(asked.name, node))
    return refusal;
  return refuse_below_level(node, task_queues_level, "A task queue");
}

own_request queue_call(const page_request& asked, std::string_view queue, const queue_wire::Message& message,
                       std::function<http_answer(std::string_view body)> answer) {
  auto call = workflow_call(queue_request(asked.name, queue, message), std::move(answer));
  call.has_idempotency_key = true;
  return call;
}

}  // namespace quorate::pages
