// SPDX-License-Identifier: BSD-3-Clause
// The routes of a workflow's workers.
#include "actors/limits.hpp"
#include "runtime/framework/effects/workflow_requests.hpp"
#include "runtime/framework/replicated/codec/json_codec.hpp"
#include "runtime/ports/http/http_options.hpp"
#include "runtime/ports/http/json_text.hpp"
#include "runtime/ports/http/pages/actor_messages.hpp"
#include "runtime/ports/http/pages/json_body.hpp"
#include "runtime/ports/http/pages/kv_json.hpp"
#include "runtime/ports/http/pages/pages.hpp"
#include "runtime/ports/http/pages/workflow_calls.hpp"

namespace quorate::pages {

namespace {

constexpr std::string_view task_report_fields =
    R"("result", "failure", "rejection", "heartbeat", "deferred" or "overdue_ms")";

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
                        R"(Besides "task", the body may have only )" + std::string{task_report_fields} + ".");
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

http_answer task_state_answer(std::string_view response) {
  const auto state = task_state_in(response);
  if (!state)
    return {.body = R"({"abandoned":true})"};
  std::string body = R"({"abandoned":false)";
  if (state->cancelled())
    body += R"(,"cancelled":true)";
  if (state->is_running())
    body += R"(,"running":true)";
  if (state->heartbeat_ms() != 0)
    append_number(body += R"(,"heartbeat_timeout_ms":)", state->heartbeat_ms());
  if (!state->progress().empty())
    append_bytes_field(body += ',', "progress", state->progress());
  return {.body = body + '}'};
}

page_result send_heartbeat(const effect_wire::Event& event, const nlohmann::json& beat,
                           const edge_backend& node) {
  if (auto refusal = refuse_below_level(node, run_control_level, "A heartbeat"))
    return std::move(*refusal);
  std::optional<std::string> progress;
  if (beat.is_object() && beat.size() == 1 && beat.begin()->is_string()) {
    const auto& text = beat.begin()->get_ref<const std::string&>();
    if (beat.contains("progress") || beat.contains("progress_base64"))
      progress = beat.contains("progress") ? text : from_base64(text);
  }
  if (!progress && beat != nlohmann::json::object())
    return error_answer(
        http_error::wrong_field,
        R"(The field "heartbeat" must be {}, or have the string "progress" or "progress_base64".)");
  if (progress && progress->size() > limits::task_progress_bytes_max)
    return too_large_answer("progress", "task_progress_bytes_max", limits::task_progress_bytes_max);
  return workflow_call(
      heartbeat_request(event.from().actor(), event.from().key(), event.task().ticket(), progress),
      task_state_answer);
}

page_result defer_task(const effect_wire::Event& event, const nlohmann::json& deferred,
                       const edge_backend& node) {
  if (auto refusal = refuse_below_level(node, run_control_level, "Deferring a task"))
    return std::move(*refusal);
  if (deferred != true)
    return error_answer(http_error::wrong_field, R"(The field "deferred" must be true.)");
  return workflow_call(deferral_request(event.from().actor(), event.from().key(), event.task().ticket()),
                       task_state_answer);
}

page_result report_overdue_task(const effect_wire::Event& event, const nlohmann::json& report,
                                const edge_backend& node) {
  if (auto refusal = refuse_below_level(node, task_queues_level, R"(The field "overdue_ms")"))
    return std::move(*refusal);
  if (!is_integer_between(report["overdue_ms"], 1, INT64_MAX))
    return error_answer(http_error::wrong_field, R"(The field "overdue_ms" must be an integer from 1 on.)");
  if (report.contains("counts") && !report["counts"].is_boolean())
    return error_answer(http_error::wrong_field, R"(The field "counts" must be true or false.)");
  return workflow_call(overdue_request(event.from().actor(), event.from().key(), event.task().ticket(),
                                       report["overdue_ms"].get<std::uint64_t>(),
                                       report.value("counts", false)),
                       task_state_answer);
}

}  // namespace

page_result get_task(const page_request& asked, const edge_backend& node) {
  if (auto refusal = refuse_workflow(asked.name, node))
    return std::move(*refusal);
  const auto* token = asked.query.find("task");
  const auto event = token != nullptr ? parse_task_token(asked.name, *token) : std::nullopt;
  if (!event)
    return bad_parameter(R"(The parameter "task" must be the token of a task of )" + in_quotes(asked.name) +
                         ".");
  return workflow_call(task_check_request(asked.name, event->from().key(), event->task().ticket()),
                       task_state_answer);
}

page_result post_task_outcome(const page_request& asked, const edge_backend& node) {
  if (auto refusal = refuse_workflow(asked.name, node))
    return std::move(*refusal);
  const auto report = parse_json_body(asked.body);
  if (report.is_discarded())
    return body_error_answer(json_fault_of(asked.body));
  const auto fields_max = report.contains("overdue_ms") && report.contains("counts") ? 3U : 2U;
  if (!report.contains("task") || !report["task"].is_string() || report.size() > fields_max)
    return error_answer(http_error::wrong_field,
                        R"(The body must have the token "task", and at most one of )" +
                            std::string{task_report_fields} + ".");
  const auto event = parse_task_token(asked.name, report["task"].get<std::string>());
  if (!event)
    return error_answer(http_error::wrong_field,
                        R"(The field "task" must be the token of a task of )" + in_quotes(asked.name) + ".");
  if (report.contains("heartbeat"))
    return send_heartbeat(*event, report["heartbeat"], node);
  if (report.contains("deferred"))
    return defer_task(*event, report["deferred"], node);
  if (report.contains("overdue_ms"))
    return report_overdue_task(*event, report, node);
  effect_wire::Answer answer;
  *answer.mutable_ticket() = event->task().ticket();
  if (auto wrong = read_task_outcome(report, event->task().result_type(), *answer.mutable_outcome()))
    return std::move(*wrong);
  return workflow_call(
      workflow_request(asked.name, workflow_messages::task_done, event->from().key(), answer),
      [](std::string_view) { return http_answer{.body = "{}"}; });
}

}  // namespace quorate::pages
