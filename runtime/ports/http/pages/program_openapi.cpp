// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/pages/program_openapi.hpp"

#include "runtime/encoding/hex.hpp"
#include "runtime/framework/effects/workflow_requests.hpp"
#include "runtime/framework/replicated/event_types.hpp"
#include "runtime/framework/workflows/workflow_definition.hpp"
#include "runtime/ports/http/pages/actor_messages.hpp"
#include "runtime/ports/http/pages/message_schemas.hpp"
#include "runtime/ports/http/pages/queue_calls.hpp"

#include <algorithm>
#include <locale>

namespace quorate::pages {

namespace {

/// A message's name may have characters that mean something in a URL or a path template.
std::string path_segment_of(std::string_view name) {
  std::string segment;
  for (const auto c : name)
    if (std::isalnum(c, std::locale::classic()) || std::string_view{"-._~:"}.contains(c))
      segment += c;
    else
      segment += '%' + encoding::to_hex({&c, 1});
  return segment;
}

/// What distinguishes an operation from the built-in route that serves it.
struct typed_operation {
  std::string route;  ///< without a keyspace
  std::string method;
  std::string summary;
  std::string message = {};  ///< for {message}
  openapi_json request = {};
  openapi_json response = {};  ///< of the status 200, or of each event of a stream; null: that of the route
  std::vector<std::string> dropped_parameters = {};
  bool can_be_pending = false;  ///< it keeps the route's status 202
  bool is_remembered = false;   ///< it takes an Idempotency-Key
};

void replace_placeholder(std::string& path, const std::string& placeholder, const std::string& text) {
  if (const auto at = path.find(placeholder); at != std::string::npos)
    path.replace(at, placeholder.size(), text);
}

openapi_json parameters_of(const typed_operation& typed, const std::string& path, const openapi_json& all) {
  auto kept = openapi_json::array();
  for (const auto& parameter : all) {
    const auto name = parameter.value("name", "");
    if (parameter.value("in", "") == "path" ? path.contains('{' + name + '}')
                                            : std::ranges::count(typed.dropped_parameters, name) == 0)
      kept.push_back(parameter);
  }
  if (typed.is_remembered)
    kept.push_back(
        openapi_json::parse(R"({"name":"Idempotency-Key","in":"header","schema":{"type":"string"}})"));
  return kept;
}

class program_describer {
public:
  explicit program_describer(openapi_json& document) : document_(document) {
    for (const auto& methods : document["paths"])
      for (const auto& operation : methods)
        operation_ids_.insert(operation.value("operationId", ""));
  }

  void describe(std::span<const replicated_actor> actors, std::span<const pool_interface* const> pools) {
    const auto has_responses = std::ranges::any_of(actors, [](const replicated_actor& actor) {
      return actor.workflow && !actor.workflow->response_types.empty();
    });
    for (const auto& actor : actors) {
      if (actor.workflow)
        add_workflow(actor);
      else
        add_messages(actor);
      if (!event_type_names().empty())
        add(actor, {.route = "/actors/{name}/events",
                    .method = "get",
                    .summary = "Follow the events of " + actor.name + ", as server-sent events.",
                    .response = any_event(has_responses)});
    }
    for (const auto* pool : pools)
      add_pool(*pool);
    // Last, so that a type keeps the name that it has as a message or an event.
    for (const auto& actor : actors)
      add_entity_rows(actor);
    components_.move_to(document_);
  }

private:
  void add_messages(const replicated_actor& actor) {
    for (const auto& handler : actor.handlers)
      if (!handler.is_internal && is_json_callable(handler))
        add(actor, {.route = "/actors/{name}/{message}",
                    .method = "post",
                    .summary = (handler.is_query ? "Send the query " : "Send the command ") + handler.name +
                               " to " + actor.name + ".",
                    .message = handler.name,
                    .request = schemas_.of_message(handler),
                    .response = schemas_.of_response(handler),
                    // With `wait_for`, the response has another type.
                    .dropped_parameters = {"key", "wait_for", "any_cause",
                                           handler.is_query ? "ordered" : "consistency"},
                    .is_remembered = !handler.is_query});
  }

  void add_entity_rows(const replicated_actor& actor) {
    openapi_json rows;
    for (const auto& stored : actor.stored)
      if (!stored.is_own)
        rows["oneOf"].push_back(schemas_.of_row(actor.name, stored));
    if (!rows.is_null())
      add(actor, {.route = "/actors/{name}/entity",
                  .method = "put",
                  .summary = "Set or erase one row of an entity of " + actor.name + ".",
                  .request = std::move(rows),
                  .is_remembered = true});
  }

  void add_pool(const pool_interface& pool) {
    for (const auto& handler : pool.messages.handlers)
      if (!handler.is_internal && is_json_callable(handler))
        add_in("", pool.name(),
               {.route = "/pools/{name}/{message}",
                .method = "post",
                .summary =
                    "Call " + pool.name() + " with " + handler.name +
                    (pool.is_idempotent(handler.name) ? "." : ". Do not repeat it after an unknown outcome."),
                .message = handler.name,
                .request = schemas_.of_message(handler),
                .response = schemas_.of_response(handler),
                .dropped_parameters = {"broadcast"}});
  }

  void add_workflow(const replicated_actor& actor) {
    const auto& flow = *actor.workflow;
    const auto input = callable_message(actor, flow.input_type);
    if (input)
      add(actor, {.route = "/workflows/{name}",
                  .method = "post",
                  .summary = "Start a run of " + actor.name + " unless its key has one.",
                  .request = *input,
                  .is_remembered = true});
    for (const auto& signal : flow.signal_types)
      add_signal(actor, signal, input);
    add(actor, {.route = "/workflows/{name}/result",
                .method = "get",
                .summary = "Wait for the end of a run of " + actor.name + ".",
                .response = with_stored(built_in("RunEnd"), "result", flow.result_type, false),
                .can_be_pending = true});
    const auto run = with_stored(built_in("Run"), "input", flow.input_type, false);
    add(actor, {.route = "/workflows/{name}/run",
                .method = "get",
                .summary = "Show a run of " + actor.name + " and its steps.",
                .response = with_stored(run, "result", flow.result_type, false)});
    if (task_types().empty())
      return;
    auto grant = built_in("Grant");
    add_property(grant, "tasks", array_schema(any_task()), true);
    add(actor, {.route = "/workflows/{name}/claim",
                .method = "post",
                .summary = "Take tasks of " + actor.name + " from a queue, and renew the worker's claims.",
                .response = std::move(grant)});
  }

  /// A program registers its task types, but not which workflow performs them.
  openapi_json any_task() {
    return components_.refer("task", "quorate.Task", schema_use::output, [&] {
      openapi_json schema;
      schema["description"] = "A claimed task of this program.";
      for (const auto& type : task_types()) {
        auto task = built_in("ClaimedTask");
        add_property(task, "type", enum_schema({type}), true);
        if (const auto results = result_schemas(type); !results.empty())
          task["x-result"] = any_of_schemas(results);
        schema["oneOf"].push_back(with_stored(std::move(task), "body", type, true));
      }
      return schema;
    });
  }

  /// A program may perform one type of task with several types of result.
  std::vector<openapi_json> result_schemas(const std::string& task_type) {
    std::set<std::string> types;
    for (const auto& [task_name, result_name] : task_result_names())
      if (task_name() == task_type)
        types.insert(result_name());
    std::vector<openapi_json> found;
    for (const auto& type : types)
      if (auto schema = schemas_.of_stored(type, schema_use::input))
        found.push_back(std::move(*schema));
    return found;
  }

  void add_signal(const replicated_actor& actor, const std::string& name,
                  const std::optional<openapi_json>& input) {
    const auto signal = callable_message(actor, name);
    if (!signal)
      return;
    const auto awaited = actor.workflow->response_types.find(name);
    const auto is_awaited = awaited != actor.workflow->response_types.end();
    typed_operation typed{
        .route = "/workflows/{name}/signals/{message}",
        .method = "post",
        .summary = "Send the signal " + name + " to a run of " + actor.name + ".",
        .message = name,
        .request = *signal,
        .response = with_stored(built_in("RunKey"), "response", is_awaited ? awaited->second : "", true),
        .can_be_pending = is_awaited,
        .is_remembered = true};
    if (input) {
      auto both = object_schema(schema_use::input);
      both["description"] = "The body with start=true.";
      add_property(both, "input", *input, true);
      add_property(both, "signal", *signal, true);
      typed.request = any_of_schemas({*signal, both});
    } else {
      typed.dropped_parameters.emplace_back("start");
    }
    add(actor, typed);
  }

  std::optional<openapi_json> callable_message(const replicated_actor& actor, const std::string& name) {
    const auto* handler = actor.find(name);
    if (handler == nullptr || handler->is_internal || !is_json_callable(*handler))
      return std::nullopt;
    return schemas_.of_message(*handler);
  }

  /// A program registers its event types, but not which actor publishes them.
  openapi_json any_event(bool has_responses) {
    return components_.refer("event", "quorate.Event", schema_use::output, [&] {
      std::set<std::string> types;
      for (const auto name_of : event_type_names())
        types.insert(name_of());
      if (has_responses)
        types.emplace(workflow_messages::response);
      openapi_json schema;
      schema["description"] = "An event or a task of this program.";
      for (const auto& type : types)
        schema["oneOf"].push_back(event_of(type));
      return schema;
    });
  }

  openapi_json event_of(const std::string& type) {
    auto event = built_in("ActorEvent");
    add_property(event, "type", enum_schema({type}), true);
    if (type != workflow_messages::ended)
      return with_stored(std::move(event), "body", type, true);
    add_property(event, "body", schema_reference("RunEnd"), true);
    return event;
  }

  openapi_json built_in(const std::string& schema) { return document_["components"]["schemas"][schema]; }

  /// Gives `field` the schema of a stored type, or removes it if that has no JSON form.
  openapi_json with_stored(openapi_json object, const std::string& field, const std::string& type,
                           bool is_required) {
    if (auto schema = schemas_.of_stored(type))
      add_property(object, field, std::move(*schema), is_required);
    else
      object["properties"].erase(field);
    return object;
  }

  /// Adds the operation in each place where the actor may run.
  void add(const replicated_actor& actor, const typed_operation& typed) {
    add_in(actor.keyspace.value_or(""), actor.name, typed);
    if (!actor.keyspace)
      add_in("{keyspace}", actor.name, typed);
  }

  void add_in(const std::string& keyspace, const std::string& name, const typed_operation& typed) {
    auto path = (keyspace.empty() ? "" : "/keyspaces/{keyspace}") + typed.route;
    auto operation = document_["paths"][path][typed.method];
    replace_placeholder(path, "{keyspace}", keyspace);
    replace_placeholder(path, "{name}", name);
    replace_placeholder(path, "{message}", path_segment_of(typed.message));
    operation["operationId"] = take_unique_name(operation_id(path, typed.method), operation_ids_);
    operation["summary"] = typed.summary;
    operation["parameters"] = parameters_of(typed, path, operation["parameters"]);
    if (!typed.request.is_null()) {
      openapi_json body;
      body["required"] = true;
      body["content"]["application/json"]["schema"] = typed.request;
      operation["requestBody"] = std::move(body);
    }
    if (!typed.can_be_pending)
      operation["responses"].erase("202");
    if (auto& success = operation["responses"]["200"]; success["content"].contains("text/event-stream")) {
      success["description"] = "Server-sent events. A final `error` event has an error as its data.";
      success["content"]["text/event-stream"]["x-event-data"] = typed.response;
    } else if (!typed.response.is_null()) {
      success["description"] = "Success.";
      success["content"]["application/json"]["schema"] = typed.response;
    }
    document_["paths"][path][typed.method] = std::move(operation);
  }

  openapi_json& document_;
  schema_components components_;
  message_schemas schemas_{components_};
  std::set<std::string> operation_ids_;
};

}  // namespace

void add_program_to_openapi(openapi_json& document, std::span<const replicated_actor> actors,
                            std::span<const pool_interface* const> pools) {
  program_describer{document}.describe(actors, pools);
}

std::string operation_id(std::string_view path, std::string_view method) {
  const auto& plain = std::locale::classic();
  std::string id;
  auto begins_word = false;
  for (const auto c : std::string{path} + '/' + std::string{method}) {
    if (std::isalnum(c, plain))
      id += begins_word && !id.empty() ? std::toupper(c, plain) : c;
    begins_word = !std::isalnum(c, plain);
  }
  return id;
}

}  // namespace quorate::pages
