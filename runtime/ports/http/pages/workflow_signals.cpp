// SPDX-License-Identifier: BSD-3-Clause
// The routes that start a run or send it a signal, and the wait for its response.
#include "actors/limits.hpp"
#include "actors/wording.hpp"
#include "runtime/framework/effects/event_table.hpp"
#include "runtime/framework/replicated/codec/json_codec.hpp"
#include "runtime/framework/workflows/workflow_definition.hpp"
#include "runtime/ports/http/http_options.hpp"
#include "runtime/ports/http/json_text.hpp"
#include "runtime/ports/http/pages/actor_messages.hpp"
#include "runtime/ports/http/pages/json_body.hpp"
#include "runtime/ports/http/pages/kv_json.hpp"
#include "runtime/ports/http/pages/pages.hpp"
#include "runtime/ports/http/pages/run_json.hpp"
#include "runtime/ports/http/pages/workflow_calls.hpp"

namespace quorate::pages {

namespace {

/// Makes `call` the command with the input, or with the signal of this type. Returns its handler.
std::variant<const message_handler*, http_answer>
read_run_message(const replicated_actor& actor, std::optional<std::string_view> signal, std::string_view body,
                 const edge_backend& node, own_request& call) {
  const auto& input = actor.workflow->input_type;
  auto found = find_json_message(actor, "workflow", signal.value_or(input));
  const auto* refusal = std::get_if<http_answer>(&found);
  const auto* handler = refusal == nullptr ? std::get<const message_handler*>(found) : nullptr;
  if (signal && (refusal != nullptr ? refusal->status == 404 : handler->name == input))
    return error_answer(http_error::not_found, "Unknown or ambiguous signal " + in_quotes(*signal) +
                                                   "; the signals of " + in_quotes(actor.name) + " are: " +
                                                   quorate::listed(actor.workflow->signal_types) + ".");
  call.request.kind = request_kind::write;
  if (auto wrong = refusal == nullptr ? read_json_message(actor, *handler, body, node, call) : std::nullopt)
    return std::move(*wrong);
  return found;
}

/// Returns the beginning of a JSON object with the key of the call's run.
std::string object_with_key(const replicated_actor& actor, const own_request& call) {
  std::string object = "{";
  append_bytes_field(object, "key", std::string_view{call.request.key}.substr(actor.name.size() + 1));
  return object;
}

/// Reads a body with the fields "input" and "signal", as `read_run_message` does.
std::variant<const message_handler*, http_answer>
read_starting_signal(const replicated_actor& actor, std::string_view signal, std::string_view body,
                     const edge_backend& node, own_request& call) {
  const auto both = parse_json_body(body);
  if (both.is_discarded())
    return body_error_answer(json_fault_of(body));
  if (!both.contains("input") || !both.contains("signal") || both.size() != 2)
    return error_answer(http_error::wrong_field,
                        R"(With start=true, the body must have the fields "input" and "signal".)");
  own_request start;
  if (auto input = read_run_message(actor, std::nullopt, both["input"].dump(), node, start);
      std::holds_alternative<http_answer>(input))
    return input;
  auto found = read_run_message(actor, signal, both["signal"].dump(), node, call);
  if (std::holds_alternative<http_answer>(found))
    return found;
  if (start.request.key != call.request.key)
    return error_answer(http_error::wrong_field,
                        "The input and the signal have different keys: " + in_quotes(start.request.key) +
                            " and " + in_quotes(call.request.key) + ".");
  const auto input = parse_envelope(start.request.body.view().substr(1)).value_or(actor_envelope{});
  call.request.body = starting_with({false, {}, call.request.body}, input.message_name, input.message).body;
  return found;
}

std::optional<workflow_wire::Response> response_in(std::string_view bytes) {
  workflow_wire::Response response;
  return response.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))
             ? std::optional{std::move(response)}
             : std::nullopt;
}

/// Converts the responses to one request. The wait and the conversion of the command's result share it.
struct response_reader {
  std::string object;  ///< see `object_with_key`
  std::string type;
  std::uint64_t arrival = 0;

  [[nodiscard]] http_answer answer(const effect_wire::Outcome& outcome) const {
    if (outcome.kind() != effect_wire::Outcome::OK)
      return error_answer(errc::precondition_failed, outcome.body());
    auto body = object;
    append_stored_value(body, "response", type, outcome.body());
    return {.body = body + '}'};
  }

  [[nodiscard]] std::optional<http_answer> answer_if_awaited(const feed_row& row, stream_wish& stream) const {
    return answer_to_run_event(row, stream, workflow_messages::response, [&](const std::string& body) {
      const auto response = response_in(body);
      return response && response->signal() == arrival ? std::optional{answer(response->outcome())}
                                                       : std::nullopt;
    });
  }
};

void await_response(own_request& call, response_reader given, std::string_view id) {
  const auto reader = std::make_shared<response_reader>(std::move(given));
  call.request.body = awaiting_response({false, {}, call.request.body}, id).body;
  call.has_idempotency_key = true;
  call.answer = [reader](std::string_view result) {
    const auto response = response_in(result);
    return response ? reader->answer(response->outcome()) : unreadable_answer();
  };
  stream_wait wait{
      events_of_run(call.request.key), {}, std::bind_front(&response_reader::answer_if_awaited, reader)};
  wait.begin = [reader](std::string_view result, stream_wish& stream) {
    const auto receipt = response_in(result).value_or(workflow_wire::Response{});
    reader->arrival = receipt.signal();
    stream.from = receipt.event_last() + 1;
    return true;
  };
  wait.timed_out = [](const stream_wish&) {
    return http_answer{
        202,
        R"({"status":"pending","message":"The run has the signal, but has not responded yet; repeat the request with its Idempotency-Key. A stopped run responds only after a retry."})"};
  };
  wait.is_needed = [](std::string_view result) {
    const auto receipt = response_in(result);
    return receipt && !receipt->has_outcome();
  };
  call.then = std::make_shared<stream_wait>(std::move(wait));
}

}  // namespace

page_result post_run(const page_request& asked, const edge_backend& node) {
  if (auto wrong = refuse_workflow(asked.name, node))
    return std::move(*wrong);
  const auto& actor = *find_actor(hosted_actors(node), asked.name);
  own_request call;
  if (auto found = read_run_message(actor, std::nullopt, asked.body, node, call);
      std::holds_alternative<http_answer>(found))
    return std::get<http_answer>(std::move(found));
  auto joins = false;
  if (const auto wrong = asked.query.read_flag("join_existing", joins))
    return bad_parameter(*wrong);
  // Below that level, every start joins.
  if (joins && node.data->level() >= strict_runs_level)
    call.request.body = joining_any_run({false, {}, call.request.body}).body;
  call.answer = [object = object_with_key(actor, call)](std::string_view response) {
    const auto is_new = response_to_json("bool", response);
    return is_new ? http_answer{.body = object + R"(,"started":)" + *is_new + '}'} : unreadable_answer();
  };
  return call;
}

page_result post_run_signal(const page_request& asked, const edge_backend& node) {
  const auto name = asked.name.substr(0, asked.name.find('/'));
  const auto signal = asked.name.substr(name.size() + 1);
  if (auto wrong = refuse_workflow(name, node))
    return std::move(*wrong);
  auto starts = false;
  if (const auto wrong = asked.query.read_flag("start", starts))
    return bad_parameter(*wrong);
  const auto& actor = *find_actor(hosted_actors(node), name);
  own_request call;
  auto found = starts ? read_starting_signal(actor, signal, asked.body, node, call)
                      : read_run_message(actor, signal, asked.body, node, call);
  if (auto* wrong = std::get_if<http_answer>(&found))
    return std::move(*wrong);
  const auto& responses = actor.workflow->response_types;
  const auto awaited = responses.find(std::get<const message_handler*>(found)->name);
  if (starts || awaited != responses.end())
    if (auto refusal = refuse_below_level(node, run_control_level, "A signal with a start or a response"))
      return std::move(*refusal);
  if (awaited != responses.end())
    await_response(call, {object_with_key(actor, call), awaited->second}, asked.fields.idempotency_key);
  else
    call.answer = [object = object_with_key(actor, call)](std::string_view) {
      return http_answer{.body = object + '}'};
    };
  if (call.request.key.size() + call.request.body.size() > limits::command_bytes_max)
    return too_large_answer("encoded request", "command_bytes_max", limits::command_bytes_max);
  return call;
}

}  // namespace quorate::pages
