// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/pages/run_json.hpp"

#include "runtime/framework/queues/queue_requests.hpp"
#include "runtime/framework/replicated/codec/json_codec.hpp"
#include "runtime/framework/replicated/trace_link.hpp"
#include "runtime/framework/workflows/step_kinds.hpp"
#include "runtime/ports/http/json_text.hpp"
#include "runtime/ports/http/pages/kv_json.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace quorate::pages {

namespace {

constexpr std::array<std::string_view, workflow_wire::Status_ARRAYSIZE> run_status_names{
    "running", "stopped", "completed", "failed", "cancelled", "terminated"};
constexpr std::array<std::string_view, effect_wire::Outcome::Kind_ARRAYSIZE> step_outcome_names{
    "ok", "rejected", "failed", "timed_out", "cancelled"};

/// A node of a later release may send a number that this one does not know.
void append_enum_name(std::string& out, std::span<const std::string_view> names, int number) {
  const auto index = static_cast<std::size_t>(number);
  append_json_string(out, index < names.size() ? names[index] : "unknown");
}

// Each of the next two appends a comma and a field, or nothing for an empty value.

void append_text_if_set(std::string& out, std::string_view name, std::string_view text) {
  if (!text.empty())
    append_json_string(out.append(",\"").append(name).append("\":"), text);
}

void append_number_if_set(std::string& out, std::string_view name, std::uint64_t number) {
  if (number != 0)
    append_number(out.append(",\"").append(name).append("\":"), number);
}

/// \pre `all` is ordered by step
template <class Entry>
std::span<const Entry* const> entries_of_step(const google::protobuf::RepeatedPtrField<Entry>& all,
                                              std::uint32_t position) {
  const auto first = std::ranges::lower_bound(all, position, {}, &Entry::step);
  const auto end = std::ranges::upper_bound(all, position, {}, &Entry::step);
  return {all.data() + (first - all.begin()), static_cast<std::size_t>(end - first)};
}

void append_step_outcome(std::string& out, const workflow_wire::Step& step,
                         const effect_wire::Outcome& outcome) {
  append_enum_name(out += R"({"status":)", step_outcome_names, outcome.kind());
  if (outcome.kind() == effect_wire::Outcome::OK) {
    const auto& type = outcome.type().empty() ? step.result_type() : outcome.type();
    append_text_if_set(out, "type", type);
    append_stored_value(out, "result", type, outcome.body());
  } else {
    append_text_if_set(out, "reason", outcome.body());
  }
  out += '}';
}

void append_run_step(std::string& out, const workflow_wire::Step& step, std::uint64_t now_ms,
                     std::span<const workflow_wire::Report::Progress* const> progress = {},
                     std::span<const workflow_wire::Report::Message* const> messages = {}) {
  append_json_string(out += R"({"step":)", describe_step(step));
  if (step.kind() == workflow_wire::Step::PERFORM)
    append_json_string(out += R"(,"task_type":)", step.types(0));
  append_number(out += R"(,"began_ms":)", step.began_ms());
  const auto until_ms = step.ended_ms() == 0 ? now_ms : step.ended_ms();
  append_number(out += R"(,"waited_ms":)", until_ms - std::min(until_ms, step.began_ms()));
  append_number_if_set(out, "ended_ms", step.ended_ms());
  append_number_if_set(out, "due_ms", step.due_ms());
  append_text_if_set(out, "last_failure", step.last_failure());
  if (step.cancelled())
    out += R"(,"cancelled":true)";
  if (step.cancel_requested())
    out += R"(,"cancel_requested":true)";
  if (step.kind() == workflow_wire::Step::WAIT_FIRST && step.ended_ms() != 0 && !step.cancelled())
    append_number(out += R"(,"winner":)", step.winner());
  for (const auto* one : progress) {
    append_number(out += one == progress.front() ? R"(,"progress":[{"item":)" : R"(,{"item":)", one->item());
    append_bytes_field(out += ',', "text", one->text());
    out += one == progress.back() ? "}]" : "}";
  }
  for (const auto* one : messages) {
    append_number(out += one == messages.front() ? R"(,"messages":[{"item":)" : R"(,{"item":)", one->item());
    append_stored_value(out, "body",
                        step.kind() == workflow_wire::Step::RESPOND ? step.result_type() : step.types(0),
                        one->body());
    out.append(one->differs() ? R"(,"differs":true)" : "") += one == messages.back() ? "}]" : "}";
  }
  out += R"(,"outcomes":[)";
  // A sleep is stored as a wait that has timed out.
  for (const auto* separator = ""; const auto& outcome : step.outcomes())
    if (step.kind() != workflow_wire::Step::SLEEP || outcome.kind() == effect_wire::Outcome::CANCELLED)
      append_step_outcome(out += std::exchange(separator, ","), step, outcome);
  out += "]}";
}

void append_task_token(std::string& out, std::string_view workflow, const workflow_wire::Report& report,
                       const workflow_wire::Step& step, const effect_wire::Ticket& ticket) {
  effect_wire::Event event;
  event.mutable_from()->set_actor(std::string{workflow});
  event.mutable_from()->set_key(report.key());
  event.mutable_task()->set_result_type(step.result_type());
  *event.mutable_task()->mutable_ticket() = ticket;
  append_json_string(out, task_token(event));
}

/// Continues the object of the report's open step with its queue, and with the tokens of the tasks that should be there.
void append_queued_tasks(std::string& out, std::string_view workflow, const workflow_wire::Report& report) {
  const auto& step = report.open();
  if (report.queued_tasks().empty() || step.types().empty())
    return;
  out.pop_back();
  append_json_string(out += R"(,"queue":)", queue_name(step.types(0), step.queue()));
  out += R"(,"queued_tasks":[)";
  for (const auto* separator = ""; const auto& ticket : report.queued_tasks())
    append_task_token(out += std::exchange(separator, ","), workflow, report, step, ticket);
  out += "]}";
}

/// Continues the object of a step of the journal with its open tasks.
void append_open_tasks(std::string& out, std::string_view workflow, const workflow_wire::Report& report,
                       const workflow_wire::Step& step, std::span<const effect_wire::Ticket* const> tasks) {
  if (tasks.empty())
    return;
  out.pop_back();
  append_text_if_set(out, "result_type", step.result_type());
  for (const auto* task : tasks) {
    append_number(out += task == tasks.front() ? R"(,"tasks":[{"item":)" : R"(},{"item":)", task->item());
    append_task_token(out += R"(,"task":)", workflow, report, step, *task);
  }
  out += "}]}";
}

}  // namespace

void append_stored_value(std::string& out, std::string_view name, const std::string& type,
                         std::string_view bytes) {
  if (const auto json = type.empty() ? std::nullopt : stored_message_to_json(type, bytes))
    out.append(",\"").append(name).append("\":").append(*json);
  else if (!bytes.empty())
    out.append(",\"").append(name).append("_base64\":\"").append(base64(bytes)) += '"';
}

std::optional<workflow_wire::Status> run_status_named(std::string_view name) {
  const auto index = std::ranges::find(run_status_names, name) - run_status_names.begin();
  return index < workflow_wire::Status_ARRAYSIZE ? std::optional{static_cast<workflow_wire::Status>(index)}
                                                 : std::nullopt;
}

void append_run(std::string& out, std::string_view workflow, const workflow_wire::Report& report) {
  const auto& run = report.run();
  append_bytes_field(out += '{', "key", report.key());
  append_enum_name(out += R"(,"status":)", run_status_names, run.status());
  append_text_if_set(out, "status_text", run.note());
  for (const auto& attribute : run.attributes()) {
    const auto is_first = &attribute == &run.attributes(0);
    append_json_string(out += is_first ? R"(,"attributes":{)" : ",", attribute.name());
    append_json_string(out += ':', attribute.value());
  }
  if (!run.attributes().empty())
    out += '}';
  append_text_if_set(out, "reason", run.reason());
  append_text_if_set(out, "trace", trace_link::trace_id(run.trace()));
  append_text_if_set(out, "problem", report.problem());
  if (report.continues())
    out += R"(,"continues":true)";
  append_number(out += R"(,"version":)", run.version());
  append_number(out += R"(,"started_ms":)", run.started_ms());
  append_number_if_set(out, "ended_ms", run.ended_ms());
  append_number_if_set(out, "restarts", run.restarts());
  append_number_if_set(out, "waiting_signals", run.signals());
  append_number_if_set(out, "waiting_callers", report.callers());
  if (run.cancel_requested())
    out += R"(,"cancel_requested":true)";
  if (report.has_open() && !has_ended(run)) {
    append_run_step(out += R"(,"waiting":)", report.open(), report.now_ms());
    append_queued_tasks(out, workflow, report);
  }
  if (report.has_journal())
    append_stored_value(out, "input", report.input_type(), report.journal().input());
  // Only the report of a single run has these.
  if (!report.input_type().empty()) {
    append_stored_value(out, "status_value", run.status_type(), run.status_value());
    if (run.status() == workflow_wire::COMPLETED)
      append_stored_value(out, "result", run.result_type(), run.result());
  }
  if (report.has_journal()) {
    out += R"(,"steps":[)";
    for (std::uint32_t position = 0; const auto& step : report.journal().steps()) {
      append_run_step(
          out += position == 0 ? "" : ",", step, has_ended(run) ? run.ended_ms() : report.now_ms(),
          entries_of_step(report.progress(), position), entries_of_step(report.messages(), position));
      append_open_tasks(out, workflow, report, step, entries_of_step(report.tasks(), position));
      ++position;
    }
    out += ']';
  }
  out += '}';
}

void append_run_counts(std::string& out, const workflow_wire::Listing& counted) {
  append_number(out += R"({"count":)",
                std::ranges::fold_left(counted.counts(), std::uint64_t{0}, std::plus{}));
  for (int status = 0; status < counted.counts_size(); ++status) {
    append_enum_name(out += status == 0 ? R"(,"statuses":{)" : ",", run_status_names, status);
    append_number(out += ':', counted.counts(status));
  }
  out += "}}";
}

void append_run_end(std::string& out, const workflow_wire::Ended& ended) {
  append_enum_name(out += R"({"status":)", run_status_names, ended.status());
  if (ended.status() == workflow_wire::COMPLETED)
    append_stored_value(out, "result", ended.result_type(), ended.result());
  append_text_if_set(out, "reason", ended.reason());
  out += '}';
}

}  // namespace quorate::pages
