// SPDX-License-Identifier: BSD-3-Clause
// The routes under /workflows: starting, inspecting and controlling runs, and the results of workers.
#include "actors/limits.hpp"
#include "runtime/edges/http/http_options.hpp"
#include "runtime/edges/http/json_text.hpp"
#include "runtime/edges/http/pages/actor_messages.hpp"
#include "runtime/edges/http/pages/json_body.hpp"
#include "runtime/edges/http/pages/kv_json.hpp"
#include "runtime/edges/http/pages/pages.hpp"
#include "runtime/edges/http/pages/run_json.hpp"
#include "runtime/encoding/hex.hpp"
#include "runtime/framework/effects/event_table.hpp"
#include "runtime/framework/replicated/codec/json_codec.hpp"
#include "runtime/framework/workflows/workflow_definition.hpp"
#include "runtime/machines/actor_machine.hpp"
#include "runtime/shards/shard_scope.hpp"

#include <algorithm>
#include <sstream>
#include <utility>

namespace quorate::pages {

namespace {

using response_converter = std::function<http_answer(std::string_view body)>;

/// Returns the error if this cluster cannot run a workflow of this name.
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

own_request workflow_call(actor_request encoded, response_converter answer) {
  own_request call{{}, std::move(answer)};
  call.request.kind = encoded.is_query ? request_kind::read : request_kind::write;
  call.request.key = std::move(encoded.key);
  call.request.body = std::move(encoded.body);
  return call;
}

/// Sends the input, or the signal of this type.
page_result send_to_run(const page_request& asked, const edge_backend& node,
                        std::optional<std::string_view> signal) {
  const auto name = signal ? asked.name.substr(0, asked.name.find('/')) : asked.name;
  if (auto wrong = refuse_workflow(name, node))
    return std::move(*wrong);
  const auto& actor = *find_actor(hosted_actors(node), name);
  const auto& input = actor.workflow->input_type;
  auto found = find_json_message(actor, "workflow", signal.value_or(input));
  auto* refusal = std::get_if<http_answer>(&found);
  const auto* handler = refusal == nullptr ? std::get<const message_handler*>(found) : nullptr;
  if (signal && (refusal != nullptr ? refusal->status == 404 : handler->name == input))
    return error_answer(http_error::not_found,
                        "Unknown or ambiguous signal " + in_quotes(*signal) + "; the signals of " +
                            in_quotes(name) + " are: " + quorate::listed(actor.workflow->signal_types) + ".");
  if (refusal != nullptr)
    return std::move(*refusal);
  own_request call;
  call.request.kind = request_kind::write;
  if (auto wrong = read_json_message(actor, *handler, asked.body, call))
    return std::move(*wrong);
  std::string fields;
  append_bytes_field(fields, "key", std::string_view{call.request.key}.substr(actor.name.size() + 1));
  call.answer = [fields, is_start = !signal](std::string_view response) {
    if (!is_start)
      return http_answer{.body = '{' + fields + '}'};
    const auto is_new = response_to_json("bool", response);
    return is_new ? http_answer{.body = '{' + fields + R"(,"started":)" + *is_new + '}'}
                  : unreadable_answer();
  };
  return call;
}

http_answer report_answer(void (*append)(std::string&, const workflow_wire::Report&), std::string_view body) {
  workflow_wire::Report report;
  if (!report.ParseFromArray(body.data(), static_cast<int>(body.size())))
    return unreadable_answer();
  if (!report.has_run())
    return error_answer(http_error::not_found,
                        "The key " + in_quotes(report.key()) + " has no run, or its retention has ended.");
  http_answer response;
  append(response.body, report);
  return response;
}

/// Sends a request whose response is a Report to the run that the parameter "key" names.
page_result request_report_of_run(const page_request& asked, const edge_backend& node,
                                  const std::function<actor_request(std::string_view key)>& encode) {
  if (auto refusal = refuse_workflow(asked.name, node))
    return std::move(*refusal);
  const auto* key = asked.query.find("key");
  if (key == nullptr)
    return bad_parameter(R"(The parameter "key" is required; it names the run.)");
  if (key->size() > limits::actor_key_bytes_max)
    return too_large_answer("key", "actor_key_bytes_max", limits::actor_key_bytes_max);
  auto call = workflow_call(encode(*key), std::bind_front(report_answer, append_run));
  if (call.request.kind == request_kind::read)
    if (auto wrong = read_consistency(asked.query, call.request.kind))
      return std::move(*wrong);
  return call;
}

page_result request_report_of_run(const page_request& asked, const edge_backend& node,
                                  std::string_view message, const google::protobuf::MessageLite& body) {
  return request_report_of_run(
      asked, node, [&](std::string_view key) { return workflow_request(asked.name, message, key, body); });
}

page_result control_run(const page_request& asked, const edge_backend& node, std::string_view message) {
  workflow_wire::Control control;
  auto resend = false;
  if (const auto wrong = asked.query.read_flag("resend", resend))
    return bad_parameter(*wrong);
  control.set_resend(resend);
  if (const auto* reason = asked.query.find("reason"))
    control.set_reason(*reason);
  if (control.reason().size() > limits::run_text_bytes_max)
    return too_large_answer("reason", "run_text_bytes_max", limits::run_text_bytes_max);
  return request_report_of_run(asked, node, message, control);
}

void append_reported_end(std::string& out, const workflow_wire::Report& report) {
  workflow_wire::Ended ended;
  ended.set_status(report.run().status());
  ended.set_result(report.run().result());
  ended.set_result_type(report.run().result_type());
  ended.set_reason(report.run().reason());
  append_run_end(out, ended);
}

bool is_run_unfinished(std::string_view body) {
  workflow_wire::Report report;
  return report.ParseFromArray(body.data(), static_cast<int>(body.size())) && report.has_run() &&
         !has_ended(report.run());
}

bool begin_after_report(std::string_view body, stream_wish& stream) {
  workflow_wire::Report report;
  const auto is_valid = report.ParseFromArray(body.data(), static_cast<int>(body.size()));
  stream.from = report.event_last() + 1;
  return is_valid;
}

/// It need not detect erased events: the wait then times out, and the next request finds the result in the run.
std::optional<http_answer> answer_if_run_ended(const feed_row& row, stream_wish& stream) {
  effect_wire::Event event;
  if (!event.ParseFromArray(row.bytes.view().data(), static_cast<int>(row.bytes.size())))
    return unreadable_answer();
  if (event.position() < stream.from || event.type() != workflow_messages::ended ||
      qualified_key(event.from()) != stream.prefix)
    return std::nullopt;
  workflow_wire::Ended ended;
  if (!ended.ParseFromString(event.body()))
    return unreadable_answer();
  http_answer response;
  append_run_end(response.body, ended);
  return response;
}

http_answer unfinished_run_answer(const stream_wish&) {
  return {202, R"({"status":"pending","message":"The run has not ended yet; repeat the request."})"};
}

/// Limits the list to the keys with the prefix that the user may read. If there is none, the list asks for the whole
/// prefix, which the node then refuses.
void add_readable_ranges(workflow_wire::List& list, const page_request& asked, const edge_backend& node) {
  const auto* prefix = asked.query.find("prefix");
  const auto first = std::string{asked.name} + '/' + (prefix == nullptr ? "" : *prefix);
  const auto end = end_of_prefix(first);
  const auto add = [&, skipped = asked.name.size() + 1](const std::string& from, const std::string& to) {
    auto& range = *list.add_ranges();
    range.set_from(from.substr(skipped));
    range.set_to(to.substr(skipped));  // "NAME0", which follows all keys, becomes empty
  };
  if (const auto rules = node.rules ? node.rules() : nullptr; rules && rules->judged())
    for (const auto& granted : rules->readable_ranges(asked.who, actor_service, asked.keyspace)) {
      const auto& from = std::max(granted.from, first);
      const auto& to = granted.to.empty() ? end : std::min(granted.to, end);
      if (from < to)
        add(from, to);
    }
  if (list.ranges().empty())
    add(first, end);
}

/// Reads the parameters of a list but "prefix". Returns what is wrong with them.
std::optional<std::string> read_run_filter(const http_query& query, workflow_wire::List& list) {
  std::uint64_t limit = 100;
  std::uint64_t task_waited_ms = 0;
  auto check = false;
  for (const auto& wrong :
       {query.read("limit", 1, limits::listed_runs_max, limit), query.read_flag("check", check),
        query.read("task_waited_ms", 1, INT64_MAX, task_waited_ms)})
    if (wrong)
      return wrong;
  list.set_limit(static_cast<std::uint32_t>(limit));
  list.set_check(check);
  list.set_task_waited_ms(task_waited_ms);
  if (const auto* from = query.find("from")) {
    const auto key = encoding::from_hex(*from);
    if (!key)
      return R"(The parameter "from" must be the field "next" of the previous page.)";
    list.set_from(*key);
  }
  const auto* statuses = query.find("status");
  std::istringstream names{statuses == nullptr ? "" : *statuses};
  for (std::string name; std::getline(names >> std::ws, name, ',');) {
    name.erase(name.find_last_not_of(' ') + 1);
    const auto status = run_status_named(name);
    if (!status)
      return "Unknown status " + in_quotes(name) +
             "; use running, stopped, completed, failed, cancelled or terminated.";
    list.add_statuses(*status);
  }
  return std::nullopt;
}

http_answer run_page_answer(bool is_from_all_shards, std::uint32_t limit, std::string_view body) {
  const auto pages = is_from_all_shards ? split_responses(body) : std::vector{body};
  const auto listing = pages ? merge_listings(*pages, limit) : std::nullopt;
  if (!listing)
    return unreadable_answer();
  std::string page = R"({"runs":[)";
  for (const auto* separator = ""; const auto& report : listing->runs())
    append_run(page += std::exchange(separator, ","), report);
  page += R"(],"next":)";
  return {.body =
              page + (listing->has_next() ? '"' + encoding::to_hex(listing->next()) + '"' : "null") + '}'};
}

/// Converts the field of a worker's report that is not its token. Returns what is wrong with it.
std::optional<http_answer> read_task_outcome(const nlohmann::json& report, const std::string& type,
                                             effect_wire::Outcome& outcome) {
  for (const auto& [name, kind] : {std::pair{"failure", effect_wire::Outcome::FAILED},
                                   std::pair{"rejection", effect_wire::Outcome::REJECTED}}) {
    if (!report.contains(name))
      continue;
    if (!report[name].is_string())
      return error_answer(http_error::wrong_field, "The field " + in_quotes(name) + " must be a string.");
    outcome.set_kind(kind);
    outcome.set_body(report[name].get<std::string>().substr(0, limits::run_text_bytes_max));
    return std::nullopt;
  }
  if (report.size() > 1 && !report.contains("result"))
    return error_answer(http_error::unknown_field,
                        R"(Besides "task", the body may have only "result", "failure" or "rejection".)");
  // The work is done, so a result that the run does not need is no reason to repeat it.
  if (type.empty())
    return std::nullopt;
  if (!report.contains("result"))
    return error_answer(http_error::missing_field,
                        R"(The task needs a "result" of the type )" + in_quotes(type) + ".");
  outcome.set_type(type);
  try {
    outcome.set_body(stored_message_from_json(type, report["result"].dump()));
  } catch (const std::invalid_argument& e) {
    return error_answer(http_error::wrong_field,
                        "The result is not a valid " + in_quotes(type) + ": " + json_error_text(e.what()));
  }
  if (outcome.body().size() > limits::outcome_bytes_max)
    return too_large_answer("encoded result", "outcome_bytes_max", limits::outcome_bytes_max);
  return std::nullopt;
}

}  // namespace

page_result get_workflows(const page_request&, const edge_backend& node) {
  if (auto refusal = refusal_before_joining(node))
    return std::move(*refusal);
  auto list = nlohmann::ordered_json::array();
  for (const auto& actor : hosted_actors(node)) {
    if (!actor.workflow)
      continue;
    list.push_back({{"name", actor.name},
                    {"version", actor.version},
                    {"input", actor.workflow->input_type},
                    {"signals", actor.workflow->signal_types},
                    {"result", actor.workflow->result_type}});
    if (actor.keyspace)
      list.back()["keyspace"] = *actor.keyspace;
  }
  return http_answer{.body = nlohmann::ordered_json{{"workflows", std::move(list)}}.dump()};
}

page_result post_run(const page_request& asked, const edge_backend& node) {
  return send_to_run(asked, node, std::nullopt);
}

page_result post_run_signal(const page_request& asked, const edge_backend& node) {
  return send_to_run(asked, node, asked.name.substr(asked.name.find('/') + 1));
}

page_result get_run(const page_request& asked, const edge_backend& node) {
  workflow_wire::Show show;
  show.set_with_steps(true);
  return request_report_of_run(asked, node, workflow_messages::show, show);
}

page_result get_run_result(const page_request& asked, const edge_backend& node) {
  auto result = request_report_of_run(asked, node, workflow_messages::show, workflow_wire::Show{});
  if (auto* call = std::get_if<own_request>(&result)) {
    const auto& key = call->request.key;
    stream_wish stream{.key = key, .prefix = key, .service = actor_service};
    stream.routing_key = routing_key(key);
    stream.only_key = {key, outline_of_actor_event};
    call->answer = std::bind_front(report_answer, append_reported_end);
    call->then =
        std::make_shared<stream_wait>(stream_wait{std::move(stream), begin_after_report, answer_if_run_ended,
                                                  unfinished_run_answer, is_run_unfinished});
  }
  return result;
}

page_result get_runs(const page_request& asked, const edge_backend& node) {
  if (auto refusal = refuse_workflow(asked.name, node))
    return std::move(*refusal);
  workflow_wire::List list;
  if (const auto wrong = read_run_filter(asked.query, list))
    return bad_parameter(*wrong);
  add_readable_ranges(list, asked, node);
  const auto is_for_all_shards = !asked.keyspace.empty() && asked.query.find("shard") == nullptr;
  auto call = workflow_call(workflow_request(asked.name, workflow_messages::list, {}, list),
                            std::bind_front(run_page_answer, is_for_all_shards, list.limit()));
  if (auto wrong = read_consistency(asked.query, call.request.kind))
    return std::move(*wrong);
  return call;
}

page_result post_run_cancel(const page_request& asked, const edge_backend& node) {
  return control_run(asked, node, workflow_messages::cancel);
}

page_result post_run_retry(const page_request& asked, const edge_backend& node) {
  return control_run(asked, node, workflow_messages::retry);
}

page_result post_run_terminate(const page_request& asked, const edge_backend& node) {
  return control_run(asked, node, workflow_messages::terminate);
}

page_result post_run_erase(const page_request& asked, const edge_backend& node) {
  if (auto refusal = refuse_workflow(asked.name, node))
    return std::move(*refusal);
  if (auto refusal = refuse_below_level(node, run_control_level, "Erasing a run"))
    return std::move(*refusal);
  return request_report_of_run(asked, node, std::bind_front(erase_run_request, asked.name));
}

page_result get_task(const page_request& asked, const edge_backend& node) {
  if (auto refusal = refuse_workflow(asked.name, node))
    return std::move(*refusal);
  const auto* token = asked.query.find("task");
  const auto event = token != nullptr ? parse_task_token(*token) : std::nullopt;
  if (!event || event->from().actor() != asked.name)
    return bad_parameter(R"(The parameter "task" must be that of an event of )" + in_quotes(asked.name) +
                         ".");
  return workflow_call(task_check_request(asked.name, event->from().key(), event->task().ticket()),
                       [](std::string_view response) {
                         return http_answer{.body = is_task_abandoned(response) ? R"({"abandoned":true})"
                                                                                : R"({"abandoned":false})"};
                       });
}

page_result post_task_outcome(const page_request& asked, const edge_backend& node) {
  if (auto refusal = refuse_workflow(asked.name, node))
    return std::move(*refusal);
  const auto report = parse_json_body(asked.body);
  if (report.is_discarded())
    return body_error_answer(json_fault_of(asked.body));
  if (!report.contains("task") || !report["task"].is_string() || report.size() > 2)
    return error_answer(
        http_error::wrong_field,
        R"(The body must have the event's "task", and at most one of "result", "failure" and "rejection".)");
  const auto event = parse_task_token(report["task"].get<std::string>());
  if (!event || event->from().actor() != asked.name)
    return error_answer(http_error::wrong_field,
                        R"(The field "task" must be that of an event of )" + in_quotes(asked.name) + ".");
  effect_wire::Answer answer;
  *answer.mutable_ticket() = event->task().ticket();
  if (auto wrong = read_task_outcome(report, event->task().result_type(), *answer.mutable_outcome()))
    return std::move(*wrong);
  return workflow_call(
      workflow_request(asked.name, workflow_messages::task_done, event->from().key(), answer),
      [](std::string_view) { return http_answer{.body = "{}"}; });
}

}  // namespace quorate::pages
