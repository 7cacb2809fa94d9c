// SPDX-License-Identifier: BSD-3-Clause
// GET /actors and POST /actors/NAME/MESSAGE: replicated actors as JSON.
#include "runtime/framework/host/actor_host.hpp"
#include "runtime/framework/host/actor_placement.hpp"
#include "runtime/framework/workflows/workflow_definition.hpp"
#include "runtime/machines/actor_machine.hpp"
#include "runtime/ports/http/json_text.hpp"
#include "runtime/ports/http/pages/actor_messages.hpp"
#include "runtime/ports/http/pages/pages.hpp"

#include <nlohmann/json.hpp>

namespace quorate::pages {

std::span<const replicated_actor> hosted_actors(const edge_backend& node) {
  const auto* machine = node.data->hosted_machine();
  return machine == nullptr ? std::span<const replicated_actor>{} : actors_of(*machine);
}

std::shared_ptr<const store_view> readable_actor_rows(const data_backend& data) {
  const auto health = data.health();
  return health.ok || health.why == errc::disk_full ? data.local_state(actor_service) : nullptr;
}

page_result get_actors(const page_request&, const edge_backend& node) {
  if (auto refusal = refusal_before_joining(node))
    return std::move(*refusal);
  const auto actors = hosted_actors(node);
  const auto rows = actors.empty() ? nullptr : readable_actor_rows(*node.data);
  if (!actors.empty() && !rows)
    return error_answer(http_error::no_quorum, "This node is not ready; try another node.");
  auto list = nlohmann::ordered_json::array();
  for (const auto& actor : actors) {
    auto messages = nlohmann::ordered_json::array();
    for (const auto& handler : actor.handlers)
      if (!handler.is_internal && !is_workflow_request(actor, handler)) {
        messages.push_back(
            {{"name", handler.name},
             {"kind", handler.is_query ? "query" : "command"},
             {"response", handler.response_name},
             {"json", is_json_callable(handler)},
             {"enabled", handler.is_query || actor_host::is_enabled(*rows, actor.name, handler.name)}});
        add_response_type(messages.back(), handler);
      }
    list.push_back({{"name", actor.name},
                    {"version", actor.version},
                    {"enabled_version", actor_host::enabled_version(*rows, actor.name).value_or(0)},
                    {"messages", std::move(messages)}});
    if (const auto home = home_of(actor, *rows))
      list.back()["keyspace"] = *home;
    if (check_placement(actor, group_location{}, *rows, level_for_queries(*rows)))
      list.back()["needs_keyspace"] = true;
  }
  return http_answer{.body = nlohmann::ordered_json{{"actors", std::move(list)}}.dump()};
}

page_result post_actor_message(const page_request& asked, const edge_backend& node) {
  if (auto refusal = refusal_before_joining(node))
    return std::move(*refusal);
  const auto slash = asked.name.find('/');
  const auto actor_name = asked.name.substr(0, slash);
  const auto message_name = asked.name.substr(slash + 1);
  const auto actors = hosted_actors(node);
  const auto* actor = find_actor(actors, actor_name);
  if (actor == nullptr)
    return error_answer(http_error::not_found, "Unknown actor " + in_quotes(actor_name) +
                                                   "; this node has: " + listed_names(actors) + ".");
  auto found = find_json_message(*actor, "actor", message_name);
  if (auto* wrong = std::get_if<http_answer>(&found))
    return std::move(*wrong);
  const auto* handler = std::get<const message_handler*>(found);
  if (actor->workflow && actor->workflow->response_types.contains(handler->name))
    return error_answer(http_error::invalid_command, "The signal " + in_quotes(handler->name) +
                                                         " has a response; send it to /workflows/" +
                                                         actor->name + "/signals/" + handler->name + ".");
  own_request call;
  if (auto wrong = read_consistency(asked.query, call.request.kind))
    return std::move(*wrong);
  if (!handler->is_query) {
    if (call.request.kind == request_kind::read_local)
      return bad_parameter("The message " + in_quotes(handler->name) +
                           " is a command; consistency=local applies only to queries.");
    call.request.kind = request_kind::write;
  }
  if (auto wrong = read_json_message(*actor, *handler, asked.body, node, call))
    return std::move(*wrong);
  if (const auto* key = asked.query.find("key");
      key != nullptr && call.request.key != actor->name + '/' + *key)
    return error_answer(http_error::wrong_field,
                        "The message does not have the key " + in_quotes(*key) + ".");
  return wait_if_asked(std::move(call), asked, node);
}

}  // namespace quorate::pages
