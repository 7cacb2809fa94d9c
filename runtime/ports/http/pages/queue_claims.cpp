// SPDX-License-Identifier: BSD-3-Clause
// The routes with which a worker claims tasks from a queue, and waits for more.
#include "actors/wording.hpp"
#include "runtime/framework/effects/event_table.hpp"
#include "runtime/ports/http/json_text.hpp"
#include "runtime/ports/http/pages/actor_events.hpp"
#include "runtime/ports/http/pages/json_body.hpp"
#include "runtime/ports/http/pages/kv_json.hpp"
#include "runtime/ports/http/pages/pages.hpp"
#include "runtime/ports/http/pages/queue_calls.hpp"
#include "runtime/ports/http/pages/workflow_calls.hpp"

#include <algorithm>
#include <expected>
#include <format>
#include <utility>

namespace quorate::pages {

namespace {

/// Returns the full name of a task type, or the error message.
std::expected<std::string, std::string> find_task_type(const std::string& name) {
  if (auto type = find_event_type(task_types(), name))
    return std::move(*type);
  return std::unexpected{"Unknown or ambiguous task type " + in_quotes(name) +
                         "; this node's program performs: " +
                         quorate::listed(std::vector(task_types().begin(), task_types().end())) + "."};
}

// Each of the next three stores a field's value, or else returns what it must be.

std::optional<std::string> read_claim_text(const nlohmann::json& value, std::string& text) {
  if (!value.is_string() || value.get_ref<const std::string&>().size() > limits::queue_name_bytes_max)
    return std::format("a string of up to {} bytes", limits::queue_name_bytes_max);
  text = value.get<std::string>();
  return std::nullopt;
}

std::optional<std::string> read_claim_list(const nlohmann::json& value,
                                           google::protobuf::RepeatedField<std::uint64_t>& claims) {
  if (!value.is_array() || std::cmp_greater(value.size(), limits::worker_tasks_max) ||
      !std::all_of(value.begin(), value.end(), [](const auto& one) { return one.is_number_unsigned(); }))
    return std::format(R"(a list with the "claim" of up to {} tasks)", limits::worker_tasks_max);
  for (const auto& one : value)
    claims.Add(one.get<std::uint64_t>());
  return std::nullopt;
}

std::optional<std::string> read_claim_field(const std::string& name, const nlohmann::json& value,
                                            queue_wire::Claim& claim, std::string& queue) {
  if (name == "queue")
    return read_claim_text(value, queue);
  if (name == "worker" || name == "name")
    return read_claim_text(value, name == "worker" ? *claim.mutable_worker() : *claim.mutable_name());
  if (name == "running" || name == "finished")
    return read_claim_list(value, name == "running" ? *claim.mutable_running() : *claim.mutable_finished());
  if (name == "type") {
    if (!value.is_string())
      return "a string";
    claim.set_type(value.get<std::string>());
  } else if (name == "number") {
    if (!is_integer_between(value, 1, INT64_MAX))
      return std::format("an integer from 1 to {}", INT64_MAX);
    claim.set_number(value.get<std::uint64_t>());
  } else if (name == "slots") {
    if (!is_integer_between(value, 0, limits::claimed_tasks_max))
      return std::format("an integer from 0 to {}", limits::claimed_tasks_max);
    claim.set_slots(value.get<std::uint32_t>());
  } else {
    if (!value.is_boolean())
      return "true or false";
    claim.set_leaves(value.get<bool>());
  }
  return std::nullopt;
}

/// Reads the body of a claim, with the name of its queue. Returns what is wrong with it.
std::optional<http_answer> read_claim(std::string_view body, queue_wire::Claim& claim, std::string& queue) {
  const auto fields = parse_json_body(body);
  if (!fields.is_object())
    return body_error_answer(json_fault_of(body));
  if (auto refusal = refuse_unknown_fields(
          fields, {"type", "queue", "worker", "name", "number", "slots", "running", "finished", "leave"}))
    return refusal;
  for (const auto& [name, value] : fields.items())
    if (const auto expected = read_claim_field(name, value, claim, queue))
      return error_answer(http_error::wrong_field,
                          "The field " + in_quotes(name) + " must be " + *expected + ".");
  if (claim.type().empty() || claim.worker().empty() || claim.number() == 0)
    return error_answer(http_error::missing_field, R"(A claim needs a "type", a "worker" and a "number".)");
  const auto type = find_task_type(claim.type());
  if (!type)
    return error_answer(http_error::wrong_field, type.error());
  claim.set_type(*type);
  queue = std::string{queue_name(*type, queue)};
  return std::nullopt;
}

void append_claimed_task(std::string& out, const queue_wire::Task& task) {
  append_actor_event(out, task.event(), {});
  out.pop_back();
  append_number(out += R"(,"claim":)", task.event().task().ticket().claim());
  out += R"(,"priority":)" + std::to_string(task.priority());
  append_bytes_field(out += ',', "group", task.group());
  out += '}';
}

http_answer claim_answer(bool leaves, std::string_view body) {
  queue_wire::Grant grant;
  if (!grant.ParseFromArray(body.data(), static_cast<int>(body.size())))
    return unreadable_answer();
  // A group does not remember a Grant, so a command that a node has had to send again returns none.
  if (grant.renew_ms() == 0 && !leaves)
    return error_answer(http_error::unknown_outcome,
                        "The claim was executed, but its response was lost; repeat it with the same number.");
  std::string page = R"({"tasks":[)";
  for (const auto* separator = ""; const auto& task : grant.tasks())
    append_claimed_task(page += std::exchange(separator, ","), task);
  page += R"(],"lost":[)";
  for (const auto* separator = ""; const auto claim : grant.lost())
    append_number(page += std::exchange(separator, ","), claim);
  append_number(page += R"(],"renew_ms":)", grant.renew_ms());
  page += '}';
  return {.body = std::move(page)};
}

http_answer claim_due_answer(std::string_view) {
  return {.body = R"({"due":true})"};
}

http_answer no_claim_due_answer(const stream_wish&) {
  return {202, R"({"due":false})"};
}

bool must_worker_wait(std::string_view body) {
  queue_wire::WaitState state;
  return state.ParseFromArray(body.data(), static_cast<int>(body.size())) && !state.is_due();
}

bool begin_after_wait_state(std::string_view body, stream_wish& stream) {
  queue_wire::WaitState state;
  const auto is_valid = state.ParseFromArray(body.data(), static_cast<int>(body.size()));
  stream.from = state.event_last() + 1;
  return is_valid;
}

/// It need not detect erased events: the wait then times out, and the next one finds that the claim is due.
std::optional<http_answer> answer_if_worker_woken(const feed_row& row, stream_wish& stream) {
  return answer_to_run_event(row, stream, worker_wake_type, claim_due_answer);
}

}  // namespace

page_result post_claim(const page_request& asked, const edge_backend& node) {
  if (auto refusal = refuse_queues(asked, node))
    return std::move(*refusal);
  queue_wire::Message message;
  std::string queue;
  if (auto wrong = read_claim(asked.body, *message.mutable_claim(), queue))
    return std::move(*wrong);
  return queue_call(asked, queue, message, std::bind_front(claim_answer, message.claim().leaves()));
}

page_result wait_for_tasks(const page_request& asked, const edge_backend& node) {
  if (auto refusal = refuse_queues(asked, node))
    return std::move(*refusal);
  const auto* type_name = asked.query.find("type");
  const auto* worker = asked.query.find("worker");
  const auto* chosen = asked.query.find("queue");
  if (type_name == nullptr || worker == nullptr || worker->empty())
    return bad_parameter(R"(The parameters "type" and "worker" are required, as in the worker's claims.)");
  if (std::max(worker->size(), chosen == nullptr ? 0 : chosen->size()) > limits::queue_name_bytes_max)
    return bad_parameter(std::format(R"(The parameters "worker" and "queue" may have up to {} bytes.)",
                                     limits::queue_name_bytes_max));
  const auto type = find_task_type(*type_name);
  if (!type)
    return bad_parameter(type.error());
  const auto queue = queue_name(*type, chosen == nullptr ? std::string_view{} : *chosen);
  queue_wire::Message message;
  message.set_wait(*worker);
  auto call = queue_call(asked, queue, message, claim_due_answer);
  call.then = std::make_shared<stream_wait>(stream_wait{
      events_of_run(std::string{asked.name} + '/' + worker_key(queue, *worker)), begin_after_wait_state,
      answer_if_worker_woken, no_claim_due_answer, must_worker_wait, true});
  return call;
}

}  // namespace quorate::pages
