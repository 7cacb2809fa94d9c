// SPDX-License-Identifier: BSD-3-Clause
// The routes that list and show task queues, and change their limits.
#include "runtime/encoding/hex.hpp"
#include "runtime/ports/http/json_text.hpp"
#include "runtime/ports/http/pages/json_body.hpp"
#include "runtime/ports/http/pages/pages.hpp"
#include "runtime/ports/http/pages/paging.hpp"
#include "runtime/ports/http/pages/queue_calls.hpp"
#include "runtime/ports/http/pages/rate_text.hpp"
#include "runtime/shards/shard_scope.hpp"

#include <algorithm>
#include <format>
#include <utility>

namespace quorate::pages {

namespace {

using nlohmann::ordered_json;
using queue_wire::Configure;

void add_queue_limits(ordered_json& object, const std::string& prefix, const queue_wire::Limits& limits) {
  object[prefix + "concurrency"] =
      limits.has_concurrency() ? ordered_json(limits.concurrency()) : ordered_json();
  object[prefix + "rate"] = limits.has_rate() ? ordered_json(rate_text(limits.rate())) : ordered_json();
}

ordered_json queue_summary_json(const queue_wire::Summary& queue) {
  const auto is_named_after = [&](const std::string& type) { return queue_name(type, {}) == queue.name(); };
  ordered_json entry{{"name", queue.name()},
                     {"is_task_type", std::ranges::any_of(task_types(), is_named_after)},
                     {"waiting", queue.waiting()},
                     {"running", queue.running()},
                     {"oldest_ms", queue.oldest_ms()}};
  if (queue.waiting() > 0)
    set_bytes_field(entry, "oldest_key", queue.oldest_key());
  entry.update({{"workers", queue.workers()},
                {"idle_workers", queue.idle_workers()},
                {"groups", queue.groups()},
                {"bytes", queue.bytes()},
                {"full", queue.is_full()}});
  add_queue_limits(entry["limits"], "", queue.settings().limits());
  add_queue_limits(entry["limits"], "group_", queue.settings().group_limits());
  entry["limits"]["waiting_max"] = queue.settings().waiting_max();
  entry["has_group_limits"] = queue.has_group_limits();
  auto& types = entry["types"] = ordered_json::array();
  for (const auto& type : queue.types())
    types.push_back({{"name", type.name()}, {"waiting", type.waiting()}, {"workers", type.workers()}});
  return entry;
}

ordered_json waiting_task_json(const queue_wire::Task& task, std::uint64_t now_ms) {
  const auto& event = task.event();
  ordered_json entry{{"id", task_id(event.task().ticket())},
                     {"attempt", std::uint64_t{event.task().ticket().attempt()} + 1}};
  set_bytes_field(entry, "key", event.from().key());
  entry.update({{"type", event.type()},
                {"priority", task.priority()},
                {"group", task.group()},
                {"waited_ms", now_ms - std::min(now_ms, event.time_ms())}});
  return entry;
}

/// Adds the field "next" of a Details or a Listing to `page`.
template <class Listed>
http_answer queue_page_answer(ordered_json page, const Listed& listed) {
  page["next"] = listed.has_next() ? ordered_json(encoding::to_hex(listed.next())) : ordered_json();
  // The names of queues, groups and workers are any bytes.
  return {.body = page.dump(-1, ' ', false, ordered_json::error_handler_t::replace)};
}

http_answer queue_details_answer(std::string_view body) {
  queue_wire::Details details;
  if (!details.ParseFromArray(body.data(), static_cast<int>(body.size())))
    return unreadable_answer();
  ordered_json page{{"queue", queue_summary_json(details.summary())},
                    {"workers", ordered_json::array()},
                    {"groups", ordered_json::array()},
                    {"oldest", ordered_json::array()}};
  for (const auto& worker : details.workers())
    page["workers"].push_back({{"id", worker.id()},
                               {"name", worker.name()},
                               {"type", worker.type()},
                               {"running", worker.running()},
                               {"free_slots", worker.free_slots()},
                               {"silent_ms", worker.silent_ms()}});
  for (const auto& group : details.groups()) {
    ordered_json entry{{"name", group.name()}, {"waiting", group.waiting()}, {"running", group.running()}};
    add_queue_limits(entry["limits"], "", group.own_limits());
    page["groups"].push_back(std::move(entry));
  }
  for (const auto& task : details.oldest())
    page["oldest"].push_back(waiting_task_json(task, details.now_ms()));
  return queue_page_answer(std::move(page), details);
}

http_answer is_queued_answer(std::string_view body) {
  queue_wire::Details details;
  if (!details.ParseFromArray(body.data(), static_cast<int>(body.size())))
    return unreadable_answer();
  return {.body = ordered_json{{"queued", details.missing().empty()}}.dump()};
}

http_answer queue_list_answer(bool is_from_all_shards, std::uint32_t limit, std::string_view body) {
  const auto pages = is_from_all_shards ? split_responses(body) : std::vector{body};
  const auto listing = pages ? merge_queue_listings(*pages, limit) : std::nullopt;
  if (!listing)
    return unreadable_answer();
  ordered_json page{{"queues", ordered_json::array()}};
  for (const auto& queue : listing->queues())
    page["queues"].push_back(queue_summary_json(queue));
  return queue_page_answer(std::move(page), *listing);
}

/// Reads the parameter "queue", which may also be the full name of a task type. Returns the error.
std::optional<http_answer> read_queue_parameter(const page_request& asked, const edge_backend& node,
                                                std::string& queue) {
  if (auto refusal = refuse_queues(asked, node))
    return refusal;
  if (const auto* name = asked.query.find("queue"))
    queue = task_types().contains(*name) ? queue_name(*name, {}) : std::string_view{*name};
  if (queue.empty() || queue.size() > limits::queue_name_bytes_max)
    return bad_parameter(std::format(R"(The parameter "queue" must be a name of 1 to {} bytes.)",
                                     limits::queue_name_bytes_max));
  return std::nullopt;
}

/// Adds one field of a PATCH to `change`, or else returns what its value must be.
std::optional<std::string> read_queue_limit(const std::string& name, const nlohmann::json& value,
                                            Configure& change) {
  const auto is_of_groups = name.starts_with("group_");
  const auto limits_of = [&] {
    return is_of_groups ? change.mutable_values()->mutable_group_limits()
                        : change.mutable_values()->mutable_limits();
  };
  if (name == "waiting_max") {
    if (value.is_null())
      change.add_removed(Configure::WAITING_MAX);
    else if (is_integer_between(value, 1, INT64_MAX))
      change.mutable_values()->set_waiting_max(value.get<std::uint64_t>());
    else
      return "an integer from 1 on";
  } else if (name.ends_with("concurrency")) {
    if (value.is_null())
      change.add_removed(is_of_groups ? Configure::GROUP_CONCURRENCY : Configure::CONCURRENCY);
    else if (is_integer_between(value, 0, UINT32_MAX))
      limits_of()->set_concurrency(value.get<std::uint32_t>());
    else
      return std::format("an integer from 0 to {}", UINT32_MAX);
  } else if (value.is_null()) {
    change.add_removed(is_of_groups ? Configure::GROUP_RATE : Configure::RATE);
  } else if (const auto rate = value.is_string() ? parse_rate(value.get<std::string>()) : std::nullopt) {
    *limits_of()->mutable_rate() = *rate;
  } else {
    return std::format(R"(a rate such as "10/s" or "100/min", of 1 to {} tasks in at most a day)",
                       limits::queue_rate_max);
  }
  return std::nullopt;
}

/// Returns what is wrong with the body or the parameter "group".
std::optional<http_answer> read_queue_change(const page_request& asked, Configure& change) {
  const auto fields = parse_json_body(asked.body);
  if (!fields.is_object())
    return body_error_answer(json_fault_of(asked.body));
  if (auto refusal = refuse_unknown_fields(
          fields, {"concurrency", "rate", "group_concurrency", "group_rate", "waiting_max"}))
    return refusal;
  if (const auto* group = asked.query.find("group"))
    change.set_group(*group);
  if (change.group().size() > limits::queue_name_bytes_max)
    return bad_parameter(
        std::format(R"(The parameter "group" may have up to {} bytes.)", limits::queue_name_bytes_max));
  for (const auto& [name, value] : fields.items()) {
    if (change.has_group() && name != "concurrency" && name != "rate")
      return error_answer(http_error::wrong_field,
                          R"(A single group has only the limits "concurrency" and "rate".)");
    if (const auto expected = read_queue_limit(name, value, change))
      return error_answer(http_error::wrong_field,
                          "The limit " + in_quotes(name) + " must be " + *expected + ".");
  }
  if (fields.empty())
    return error_answer(http_error::missing_field, R"(The body must have a limit, such as "concurrency".)");
  return std::nullopt;
}

page_result query_queue(const page_request& asked, std::string_view queue, const queue_wire::Message& message,
                        std::function<http_answer(std::string_view body)> answer) {
  auto call = queue_call(asked, queue, message, std::move(answer));
  if (auto wrong = read_consistency(asked.query, call.request.kind))
    return std::move(*wrong);
  return call;
}

}  // namespace

page_result get_queues(const page_request& asked, const edge_backend& node) {
  if (auto refusal = refuse_queues(asked, node))
    return std::move(*refusal);
  queue_wire::Message message;
  if (auto wrong = read_paging(asked.query, limits::listed_queue_rows_max, *message.mutable_list()))
    return std::move(*wrong);
  const auto is_for_all_shards = !asked.keyspace.empty() && asked.query.find("shard") == nullptr;
  return query_queue(asked, {}, message,
                     std::bind_front(queue_list_answer, is_for_all_shards, message.list().limit()));
}

page_result get_queue(const page_request& asked, const edge_backend& node) {
  std::string queue;
  if (auto wrong = read_queue_parameter(asked, node, queue))
    return std::move(*wrong);
  queue_wire::Message message;
  if (auto wrong = read_paging(asked.query, limits::listed_queue_rows_max, *message.mutable_show()))
    return std::move(*wrong);
  const auto* token = asked.query.find("task");
  if (token == nullptr)
    return query_queue(asked, queue, message, queue_details_answer);
  const auto event = parse_task_token(asked.name, *token);
  if (!event)
    return bad_parameter(R"(The parameter "task" must be the token of a task of )" + in_quotes(asked.name) +
                         ".");
  *message.mutable_show()->add_tasks() = event->task().ticket();
  return query_queue(asked, queue, message, is_queued_answer);
}

page_result patch_queue(const page_request& asked, const edge_backend& node) {
  std::string queue;
  if (auto wrong = read_queue_parameter(asked, node, queue))
    return std::move(*wrong);
  queue_wire::Message message;
  if (auto wrong = read_queue_change(asked, *message.mutable_configure()))
    return std::move(*wrong);
  return queue_call(asked, queue, message, queue_details_answer);
}

}  // namespace quorate::pages
