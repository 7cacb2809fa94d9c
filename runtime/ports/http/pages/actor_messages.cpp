// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/pages/actor_messages.hpp"

#include "actors/ensure.hpp"
#include "actors/limits.hpp"
#include "runtime/encoding/user_text.hpp"
#include "runtime/framework/effects/workflow_requests.hpp"
#include "runtime/framework/host/actor_host.hpp"
#include "runtime/framework/replicated/codec/json_codec.hpp"
#include "runtime/framework/replicated/codec/struct_json.hpp"
#include "runtime/framework/replicated/codec/type_shape.hpp"
#include "runtime/framework/replicated/query_guard.hpp"
#include "runtime/framework/schema/sample_value.hpp"
#include "runtime/ports/http/http_options.hpp"
#include "runtime/ports/http/json_text.hpp"
#include "runtime/ports/http/pages/json_body.hpp"
#include "runtime/ports/http/pages/pages.hpp"

namespace quorate::pages {

namespace {

/// Finds a message type by its full name, or by its name without the package if that is unique.
const message_handler* find_message(const replicated_actor& actor, std::string_view name) {
  if (const auto* exact = actor.find(name); exact != nullptr && !is_workflow_request(actor, *exact))
    return exact;
  const message_handler* found = nullptr;
  for (const auto& handler : actor.handlers)
    if (detail::names_type(name, handler.name) && !is_workflow_request(actor, handler)) {
      if (found != nullptr)
        return nullptr;
      found = &handler;
    }
  return found;
}

std::string listed_messages(const replicated_actor& actor) {
  std::vector<std::string> names;
  for (const auto& handler : actor.handlers)
    if (!is_workflow_request(actor, handler))
      names.push_back(handler.name);
  return quorate::listed(names);
}

/// A class may give all its messages the empty key on purpose.
bool has_key_fields(const message_handler& handler) try {
  return handler.message_shape != nullptr &&
         !handler.key_of(sample_value(handler.message_shape().shape(), 0)).value_or("").empty();
} catch (const std::exception&) {
  return true;
}

std::variant<actor_request, http_answer> read_actor_request(const replicated_actor& actor,
                                                            const message_handler& handler,
                                                            std::string_view body, std::uint32_t level,
                                                            bool needs_key) {
  // The JSON parser checks the encoding.
  if (body.starts_with(encoding::byte_order_mark))
    body.remove_prefix(encoding::byte_order_mark.size());
  if (body.find_first_not_of(" \t\r\n") == std::string_view::npos)
    body = "{}";
  const auto document = encoding::json_document::parse(body);
  if (!document)
    return body_error_answer(json_fault_of(body));
  std::string message;
  std::optional<std::string> key;
  try {
    if (handler.prototype != nullptr) {
      message = message_from_json(*handler.prototype, body);
      key = handler.key_of ? handler.key_of(message) : std::nullopt;
    } else {
      const auto object =
          detail::inspected_from_json(*handler.message_type, document->root(), detail::json_origin::client);
      const detail::encoding_scope for_any_release{level >= schema_level ? detail::omission::marked_defaults
                                                                         : detail::omission::none};
      message = detail::encode_inspected(handler.message_type->save, object.get());
      key = handler.key_of_object != nullptr ? handler.key_of_object(object.get()) : std::nullopt;
    }
    if (needs_key && key && key->empty() && has_key_fields(handler))
      throw std::invalid_argument{"its key is empty"};
  } catch (const std::exception& e) {
    return error_answer(http_error::wrong_field,
                        "The body is not a valid " + handler.name + ": " + json_error_text(e.what()));
  } catch (...) {
    return error_answer(http_error::wrong_field,
                        "The inspect function of " + handler.name + " refuses the body.");
  }
  if (key && key->size() > limits::actor_key_bytes_max)
    return too_large_answer("key of the message", "actor_key_bytes_max", limits::actor_key_bytes_max);
  auto request = make_actor_request({actor.name, handler.name, key, message}, handler.is_query);
  if (request.key.size() + request.body.size() > limits::command_bytes_max)
    return too_large_answer("encoded message", "command_bytes_max", limits::command_bytes_max);
  return request;
}

/// Returns the result of `convert`, which calls the program's `inspect` and `key` functions on `bytes`, or the error if that crashes.
template <class Convert>
std::invoke_result_t<Convert> convert_guarded(const data_backend& node, probe_request::kind what,
                                              const replicated_actor& actor, const message_handler& handler,
                                              std::string_view bytes, Convert convert) {
  const guarded_call call{actor.name, handler.name, {}, query_guard::id_of(bytes)};
  query_guard guard{node.crashes(), call.id};
  const auto is_suspect = node.crashes() != nullptr && node.crashes()->crashes_of_type(call, true);
  const auto name = is_suspect ? actor.name + '/' + handler.name : std::string{};
  const std::array alone{command_view{.id = {}, .key = name, .body = bytes}};
  const probe_request again{.what = what, .commands = alone, .level = is_suspect ? node.level() : 0};
  guard.probe_with(is_suspect ? node.probes() : nullptr, again);
  if (const auto refusal = guard.enter(call, {}))
    return error_answer(http_error::invalid_command, *refusal);
  return convert();
}

http_answer response_answer(const message_handler& handler, std::string_view response) {
  auto json = response_to_json(handler.response_name, response, handler.response_type);
  return json ? http_answer{.body = std::move(*json)} : unreadable_answer();
}

}  // namespace

void repeat_conversion(std::span<const replicated_actor> actors, const probe_request& request) {
  const auto& [name, bytes] = std::tie(request.commands.front().key, request.commands.front().body);
  const auto* actor = find_actor(actors, name.substr(0, name.find('/')));
  const auto* handler = actor != nullptr ? actor->find(name.substr(name.find('/') + 1)) : nullptr;
  ENSURE(handler != nullptr, "a probe lacks the message " + std::string{name});
  if (request.what == probe_request::kind::read_json)
    static_cast<void>(read_actor_request(*actor, *handler, bytes, request.level, true));
  else
    static_cast<void>(response_answer(*handler, bytes));
}

std::string json_error_text(std::string_view error) {
  auto text = printable(error).substr(0, json_error_bytes_max);
  if (!text.ends_with('.'))
    text += '.';
  return text;
}

std::optional<http_answer> refusal_before_joining(const edge_backend& node) {
  if (node.data->has_joined())
    return std::nullopt;
  const auto health = node.data->health();
  return health.ok ? std::nullopt : std::optional{error_answer(health.why, health.reason)};
}

bool is_workflow_request(const replicated_actor& actor, const message_handler& handler) {
  return actor.workflow != nullptr && handler.name.starts_with(workflow_messages::prefix);
}

bool is_json_callable(const message_handler& handler) {
  return (handler.prototype != nullptr || handler.message_type != nullptr) &&
         (has_json_form(handler.response_name) || handler.response_type != nullptr);
}

void add_response_type(nlohmann::ordered_json& message, const message_handler& handler) {
  if (has_json_form(handler.response_name) || handler.response_type == nullptr)
    return;
  // Only the names of requests are checked when the program starts.
  if (auto name = detail::readable_type_name(*handler.response_type); encoding::is_well_formed_utf8(name))
    message["response_type"] = std::move(name);
}

std::variant<const message_handler*, http_answer>
find_json_message(const replicated_actor& actor, std::string_view kind, std::string_view message_name) {
  const auto* handler = find_message(actor, message_name);
  if (handler == nullptr)
    return error_answer(http_error::not_found, "Unknown or ambiguous message " + in_quotes(message_name) +
                                                   "; the " + std::string{kind} + " " +
                                                   in_quotes(actor.name) +
                                                   " handles: " + listed_messages(actor) + ".");
  if (handler->is_internal)
    return error_answer(http_error::invalid_command,
                        "The message " + in_quotes(handler->name) +
                            " is internal: only timers and other actors can send it.");
  if (!is_json_callable(*handler))
    return error_answer(http_error::invalid_command,
                        "The message " + in_quotes(handler->name) +
                            " or its response has no JSON form, so it can be sent only from C++. Give its "
                            "type a default constructor and no const members.");
  return handler;
}

std::optional<http_answer> read_json_message(const replicated_actor& actor, const message_handler& handler,
                                             std::string_view body, const edge_backend& node,
                                             own_request& call, bool needs_key) {
  auto read = convert_guarded(*node.data, probe_request::kind::read_json, actor, handler, body, [&] {
    return read_actor_request(actor, handler, body, node.data->level(), needs_key);
  });
  if (auto* wrong = std::get_if<http_answer>(&read))
    return std::move(*wrong);
  auto& request = std::get<actor_request>(read);
  call.request.key = std::move(request.key);
  call.request.body = std::move(request.body);
  call.calls_handler = true;
  call.answer = [data = node.data, &actor, &handler](std::string_view response) {
    return convert_guarded(*data, probe_request::kind::write_json, actor, handler, response,
                           [&] { return response_answer(handler, response); });
  };
  return std::nullopt;
}

}  // namespace quorate::pages
