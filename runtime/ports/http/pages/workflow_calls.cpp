// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/pages/workflow_calls.hpp"

#include "actors/wording.hpp"
#include "runtime/framework/effects/event_table.hpp"
#include "runtime/framework/effects/workflow_requests.hpp"
#include "runtime/ports/http/json_text.hpp"
#include "runtime/ports/http/pages/actor_messages.hpp"
#include "runtime/ports/http/pages/pages.hpp"
#include "runtime/shards/shard_scope.hpp"

#include <algorithm>

namespace quorate::pages {

std::optional<http_answer> refuse_workflow(std::string_view name, const edge_backend& node) {
  if (auto refusal = refusal_before_joining(node))
    return refusal;
  std::vector<std::string> names;
  for (const auto& actor : hosted_actors(node))
    if (actor.workflow)
      names.push_back(actor.name);
  if (std::ranges::count(names, name) == 0)
    return error_answer(http_error::not_found, "Unknown workflow " + in_quotes(name) +
                                                   "; this node has: " + quorate::listed(names) + ".");
  return refuse_below_level(node, workflows_level, "A workflow");
}

own_request workflow_call(actor_request encoded, std::function<http_answer(std::string_view body)> answer) {
  own_request call{{}, std::move(answer)};
  call.request.kind = encoded.is_query ? request_kind::read : request_kind::write;
  call.request.key = std::move(encoded.key);
  call.request.body = std::move(encoded.body);
  call.calls_handler = true;
  return call;
}

stream_wish events_of_run(const std::string& key) {
  stream_wish stream{.key = key, .prefix = key, .service = actor_service};
  stream.routing_key = routing_key(key);
  stream.only_key = {key, outline_of_actor_event};
  return stream;
}

std::optional<http_answer>
answer_to_run_event(const feed_row& row, const stream_wish& stream, std::string_view type,
                    const std::function<std::optional<http_answer>(const std::string& body)>& answer) {
  effect_wire::Event event;
  if (!event.ParseFromArray(row.bytes.view().data(), static_cast<int>(row.bytes.size())))
    return unreadable_answer();
  if (event.position() < stream.from || event.type() != type || qualified_key(event.from()) != stream.prefix)
    return std::nullopt;
  return answer(event.body());
}

}  // namespace quorate::pages
