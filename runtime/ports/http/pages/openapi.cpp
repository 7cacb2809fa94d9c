// SPDX-License-Identifier: BSD-3-Clause
// GET /openapi.json: docs/openapi.json, the copies of its data routes in keyspaces, and the program's types.
#include "runtime/ports/gateway/edge_backend.hpp"
#include "runtime/ports/http/pages/actor_messages.hpp"
#include "runtime/ports/http/pages/pages.hpp"
#include "runtime/ports/http/pages/program_openapi.hpp"

#include <algorithm>
#include <array>

namespace quorate::pages {

/// Returns docs/openapi.json. cmake/rooms.cmake generates it.
std::string written_openapi_text();

namespace {

/// The field of an operation that says how its copy in a keyspace differs: in its `summary`, in the `schema` of its
/// response, and in the parameters that are `required`.
constexpr auto keyspace_differences = "x-in-keyspace";

openapi_json string_parameter(std::string_view name, std::string_view place, bool is_required) {
  openapi_json parameter;
  parameter["name"] = name;
  parameter["in"] = place;
  if (is_required)
    parameter["required"] = true;
  parameter["schema"] = basic_schema("string");
  return parameter;
}

openapi_json operation_in_keyspace(openapi_json operation, const http_page& page, std::string_view method) {
  const auto differences = operation.value(keyspace_differences, openapi_json::object());
  operation["operationId"] = operation_id(page.path, method);
  auto summary = operation.value("summary", ".");
  operation["summary"] = differences.value("summary", summary.insert(summary.size() - 1, ", in a keyspace"));
  if (differences.contains("schema")) {
    auto& success = operation["responses"]["200"];
    success["description"] = "One result for each shard, or only for `shard`.";
    success["content"]["application/json"]["schema"] = differences["schema"];
  }
  const auto required = differences.value("required", std::set<std::string>{});
  auto& parameters = operation["parameters"];
  for (const auto name : page.parameters)
    if (std::ranges::none_of(parameters,
                             [&](const openapi_json& one) { return one.value("name", "") == name; }))
      parameters.push_back(string_parameter(name, "query", required.contains(std::string{name})));
  parameters.insert(parameters.begin(), string_parameter("keyspace", "path", true));
  return operation;
}

/// Adds each route in a keyspace that the document does not describe itself.
void add_keyspace_operations(openapi_json& paths) {
  constexpr std::string_view prefix = "/keyspaces/{keyspace}";
  constexpr auto methods = std::to_array<std::pair<http_method, const char*>>({{http_method::get, "get"},
                                                                               {http_method::put, "put"},
                                                                               {http_method::post, "post"},
                                                                               {http_method::patch, "patch"},
                                                                               {http_method::del, "delete"}});
  const auto has = [&](const std::string& path, const char* method) {
    return paths.contains(path) && paths[path].contains(method);
  };
  for (const auto& page : http_pages()) {
    if (page.is_custom || !page.path.starts_with(prefix))
      continue;
    const std::string path{page.path};
    const auto plain = path.substr(prefix.size());
    for (const auto& [method, name] : methods)
      if (page.methods.has(method) && !has(path, name) && has(plain, name)) {
        auto operation = operation_in_keyspace(paths[plain][name], page, name);
        paths[path][name] = std::move(operation);
      }
  }
  for (auto& operations : paths)
    for (auto& operation : operations)
      operation.erase(keyspace_differences);
}

std::string openapi_text_of(std::span<const replicated_actor> actors,
                            std::span<const pool_interface* const> pools) {
  auto document = openapi_json::parse(written_openapi_text());
  add_keyspace_operations(document["paths"]);
  add_program_to_openapi(document, actors, pools);
  // A handwritten `inspect` may give a field any bytes as its name.
  return document.dump(-1, ' ', false, openapi_json::error_handler_t::replace) + '\n';
}

}  // namespace

std::string openapi_text() {
  return openapi_text_of({}, {});
}

// The route has the same `page_right` as GET /actors, so each user who gets here may see the program's types.
page_result get_openapi(const page_request&, const edge_backend& node) {
  const auto actors = hosted_actors(node);
  std::vector<const pool_interface*> pools;
  for (const auto& name : node.data->pool_names())
    if (const auto* pool = node.data->find_pool(name))
      pools.push_back(pool);
  // Each gateway has its own thread and one program, but that is absent until the node has joined its cluster.
  thread_local std::pair<const replicated_actor*, std::vector<const pool_interface*>> described;
  thread_local std::string text;
  if (auto program = std::pair{actors.data(), pools}; text.empty() || program != described) {
    text = openapi_text_of(actors, pools);
    described = std::move(program);
  }
  return http_answer{.body = text};
}

}  // namespace quorate::pages
