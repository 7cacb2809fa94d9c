// SPDX-License-Identifier: BSD-3-Clause
// The routes under /workflows: inspecting and controlling runs.
#include "actors/limits.hpp"
#include "runtime/framework/effects/event_table.hpp"
#include "runtime/framework/workflows/workflow_definition.hpp"
#include "runtime/machines/actor_machine.hpp"
#include "runtime/ports/auth/access_control.hpp"
#include "runtime/ports/http/http_options.hpp"
#include "runtime/ports/http/json_text.hpp"
#include "runtime/ports/http/pages/actor_messages.hpp"
#include "runtime/ports/http/pages/kv_json.hpp"
#include "runtime/ports/http/pages/pages.hpp"
#include "runtime/ports/http/pages/run_json.hpp"
#include "runtime/ports/http/pages/workflow_calls.hpp"
#include "runtime/shards/shard_scope.hpp"

#include <algorithm>
#include <utility>

namespace quorate::pages {

namespace {

http_answer report_answer(const std::function<void(std::string&, const workflow_wire::Report&)>& append,
                          std::string_view body) {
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
  const auto append = [name = std::string{asked.name}](std::string& out,
                                                       const workflow_wire::Report& report) {
    append_run(out, name, report);
  };
  auto call = workflow_call(encode(*key), std::bind_front(report_answer, append));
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
  auto accept_changes = false;
  if (const auto wrong = asked.query.read_flag("accept_changes", accept_changes))
    return bad_parameter(*wrong);
  control.set_accept_changes(accept_changes);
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
  return answer_to_run_event(row, stream, workflow_messages::ended, [](const std::string& body) {
    workflow_wire::Ended ended;
    if (!ended.ParseFromString(body))
      return unreadable_answer();
    http_answer response;
    append_run_end(response.body, ended);
    return response;
  });
}

http_answer unfinished_run_answer(const stream_wish&) {
  return {202, R"({"status":"pending","message":"The run has not ended yet; repeat the request."})"};
}

}  // namespace

bool may_read_all_keys(const page_request& asked, const edge_backend& node) {
  const auto rules = node.data->access()->rules();
  // A starting node knows no users yet, and refuses the request later if there are any.
  if (!rules)
    return asked.who.name.empty();
  const auto first = std::string{asked.name} + '/';
  const auto covers = [&](const access_need& granted) {
    return granted.from <= first && (granted.to.empty() || granted.to >= end_of_prefix(first));
  };
  return !rules->judged() || rules->is_admin(asked.who) ||
         std::ranges::any_of(rules->readable_ranges(asked.who, actor_service, asked.keyspace), covers);
}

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
    if (!actor.workflow->response_types.empty())
      list.back()["responses"] = actor.workflow->response_types;
    // Clients look for the runs of a workflow without a keyspace in all of them.
    if (actor.keyspace || (!actor.is_in_every_keyspace && node.data->level() >= schema_level))
      list.back()["keyspace"] = actor.keyspace.value_or("");
  }
  return http_answer{.body = nlohmann::ordered_json{{"workflows", std::move(list)}}.dump()};
}

page_result get_run(const page_request& asked, const edge_backend& node) {
  workflow_wire::Show show;
  show.set_with_steps(may_read_all_keys(asked, node));
  show.set_with_status_value(true);
  auto with_details = false;
  if (const auto wrong = asked.query.read_flag("details", with_details))
    return bad_parameter(*wrong);
  show.set_with_details(with_details);
  return request_report_of_run(asked, node, workflow_messages::show, show);
}

page_result get_run_result(const page_request& asked, const edge_backend& node) {
  auto result = request_report_of_run(asked, node, workflow_messages::show, workflow_wire::Show{});
  if (auto* call = std::get_if<own_request>(&result)) {
    call->answer = std::bind_front(report_answer, append_reported_end);
    call->then = std::make_shared<stream_wait>(stream_wait{events_of_run(call->request.key),
                                                           begin_after_report, answer_if_run_ended,
                                                           unfinished_run_answer, is_run_unfinished, true});
  }
  return result;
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
  auto result = request_report_of_run(asked, node, std::bind_front(erase_run_request, asked.name));
  if (std::holds_alternative<own_request>(result))
    if (auto refusal = refuse_below_level(node, run_control_level, "Erasing a run"))
      return std::move(*refusal);
  return result;
}

}  // namespace quorate::pages
