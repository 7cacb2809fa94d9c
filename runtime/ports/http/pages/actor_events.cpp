// SPDX-License-Identifier: BSD-3-Clause
// GET /actors/NAME/events: the events that an actor publishes in one group, as server-sent events.
#include "runtime/ports/http/pages/actor_events.hpp"

#include "actors/wording.hpp"
#include "runtime/framework/effects/effect_rows.hpp"
#include "runtime/framework/effects/event_table.hpp"
#include "runtime/framework/host/actor_placement.hpp"
#include "runtime/framework/queues/queue_requests.hpp"
#include "runtime/framework/replicated/codec/json_codec.hpp"
#include "runtime/framework/replicated/event_types.hpp"
#include "runtime/framework/replicated/trace_link.hpp"
#include "runtime/machines/actor_machine.hpp"
#include "runtime/observe/hexadecimal.hpp"
#include "runtime/ports/http/event_stream.hpp"
#include "runtime/ports/http/http_options.hpp"
#include "runtime/ports/http/json_text.hpp"
#include "runtime/ports/http/pages/keyspace_lookup.hpp"
#include "runtime/ports/http/pages/kv_json.hpp"
#include "runtime/ports/http/pages/pages.hpp"
#include "runtime/ports/http/pages/run_json.hpp"
#include "runtime/ports/http/pages/workflow_calls.hpp"
#include "runtime/shards/shard_scope.hpp"

#include <charconv>
#include <sstream>
#include <utility>

namespace quorate::pages {

namespace {

void append_cause(std::string& out, std::uint64_t wait) {
  if (wait != 0)
    append_json_string(out += R"(,"cause":)", hexadecimal(wait));
}

bool is_hidden(const effect_wire::Event& event, const stream_wish& stream) {
  if (is_queue_key(event.from().key()))
    return true;
  return stream.key &&
         (event.visibility() != effect_wire::Event::OPEN || (is_task_event(event) && !stream.shows_tasks));
}

bool begin_after_command(bool accepts_any_cause, std::string_view result, stream_wish& stream) {
  effect_wire::StreamPosition start;
  const auto is_valid = start.ParseFromString(std::string{result});
  stream.from = start.after() + 1;
  stream.wait = accepts_any_cause ? 0 : start.wait();
  return is_valid;
}

std::optional<http_answer> answer_if_awaited(const std::set<std::string>& types, const feed_row& row,
                                             stream_wish& stream) {
  effect_wire::Event event;
  if (!event.ParseFromArray(row.bytes.view().data(), static_cast<int>(row.bytes.size())))
    return unreadable_answer();
  if (event.position() < stream.from)
    return std::nullopt;
  if (event.previous() + 1 != std::exchange(stream.from, event.position() + 1) && !row.follows_skipped)
    return error_answer(
        http_error::compacted,
        "The command was executed, but the events after it were erased. Query the actor for the result.");
  if (!types.contains(event.type()) || event.from().has_key() != stream.key.has_value() ||
      qualified_key(event.from()) != stream.prefix || !ends_wait(event, stream.wait) ||
      is_hidden(event, stream))
    return std::nullopt;
  http_answer response;
  append_actor_event(response.body, event, stream.shards);
  return response;
}

http_answer pending_answer(const stream_wish& stream) {
  std::string body =
      R"({"status":"pending","message":"The command was executed, but no event came in time.")";
  append_number(body += R"(,"from":)", stream.from);
  append_cause(body, stream.wait);
  if (stream.key)
    append_bytes_field(body += ',', "key", stream.key->substr(stream.key->find('/') + 1));
  return {202, body + '}'};
}

/// Only the shards of a restored keyspace know the original's name, and this node may hold none of them.
bool may_be_copy(const page_request& asked, const edge_backend& node) {
  const auto found = find_keyspace(asked, node);
  const auto* known = std::get_if<found_keyspace>(&found);
  return known != nullptr && known->entry->settings.restored_from() != 0;
}

std::set<std::string> published_event_types() {
  std::set<std::string> known;
  for (const auto name_of : event_type_names())
    known.insert(name_of());
  return known;
}

}  // namespace

void append_actor_event(std::string& out, const effect_wire::Event& event, const shard_selector& group) {
  const auto& retried = event.retried();
  const auto is_retry = event.has_retried();
  const auto& type = is_retry ? retried.type() : event.type();
  out += R"({"id":)";
  if (event.has_task()) {
    append_json_string(out, task_id(event.task().ticket()));
    append_number(out += R"(,"attempt":)", std::uint64_t{event.task().ticket().attempt()} + 1);
    append_json_string(out += R"(,"task":)", task_token(event));
  } else {
    append_json_string(out, event_id(group.keyspace, group.shard, event));
  }
  append_number(out += R"(,"position":)", event.position());
  append_number(out += R"(,"time_ms":)", is_retry ? retried.time_ms() : event.time_ms());
  if (!event.trace().empty())
    append_json_string(out += R"(,"traceparent":)", trace_link::traceparent(event.trace()));
  if (const auto state = trace_link::tracestate(event.trace()); !state.empty())
    append_json_string(out += R"(,"tracestate":)", state);
  append_cause(out, event.wait());
  if (is_retry)
    append_bytes_field(out += ',', "consumer", retried.job().consumer());
  if (event.from().has_key())
    append_bytes_field(out += ',', "key", event.from().key());
  append_json_string(out += R"(,"type":)", type);
  const auto& body = is_retry ? retried.body() : event.body();
  if (workflow_wire::Ended ended; type == workflow_messages::ended && ended.ParseFromString(body))
    append_run_end(out += R"(,"body":)", ended);
  else
    out.append(",").append(stored_body_fields(type, body));
  out += '}';
}

http_answer unknown_event_type(const std::string& name) {
  const auto known = published_event_types();
  return bad_parameter(
      "Unknown or ambiguous event type " + in_quotes(name) +
      "; this node's program publishes: " + quorate::listed(std::vector(known.begin(), known.end())) + ".");
}

std::optional<http_answer> read_event_types(std::string_view list, std::set<std::string>& types,
                                            std::set<std::string>* unknown) {
  const auto known = published_event_types();
  std::istringstream names{std::string{list}};
  for (std::string name; std::getline(names >> std::ws, name, ',');) {
    name.erase(name.find_last_not_of(' ') + 1);
    if (auto type = find_event_type(known, name))
      types.insert(std::move(*type));
    else if (unknown != nullptr)
      unknown->insert(name);
    else
      return unknown_event_type(name);
  }
  if (types.empty() && (unknown == nullptr || unknown->empty()))
    return bad_parameter("The list of event types is empty; name at least one.");
  return std::nullopt;
}

std::optional<http_answer> refuse_event_reader(const page_request& asked, const edge_backend& node) {
  const std::string actor{asked.name};
  if (auto refusal = refuse_without_effects(node, &actor))
    return refusal;
  if (const auto& own = *find_actor(actors_of(*node.data->hosted_machine()), actor);
      own.keyspace && *own.keyspace != asked.keyspace && (own.keyspace->empty() || !may_be_copy(asked, node)))
    return bad_parameter(where_to_reach(own.name, *own.keyspace));
  return std::nullopt;
}

page_result wait_if_asked(own_request call, const page_request& asked, const edge_backend& node) {
  const auto* list = asked.query.find("wait_for");
  auto accepts_any_cause = false;
  if (const auto wrong = asked.query.read_flag("any_cause", accepts_any_cause))
    return bad_parameter(*wrong);
  if (list == nullptr && accepts_any_cause)
    return bad_parameter(R"(The parameter "any_cause" needs "wait_for".)");
  if (list == nullptr)
    return call;
  if (auto refusal = refuse_below_level(node, event_waits_level, "Waiting for an event"))
    return std::move(*refusal);
  call.request.body = awaiting_event(call.request.body);
  const auto command = parse_envelope(call.request.body.view().substr(1));
  if (!command || call.request.kind != request_kind::write)
    return bad_parameter(R"(The parameter "wait_for" applies only to commands.)");
  std::set<std::string> types;
  if (auto wrong = read_event_types(*list, types))
    return std::move(*wrong);
  stream_wish stream{.prefix = call.request.key, .service = actor_service};
  if (command->key)
    stream.key = call.request.key;
  stream.routing_key = routing_key(call.request.key);
  stream.only_key = {call.request.key, outline_of_actor_event};
  call.then = std::make_shared<stream_wait>(
      stream_wait{std::move(stream), std::bind_front(begin_after_command, accepts_any_cause),
                  std::bind_front(answer_if_awaited, std::move(types)), pending_answer});
  return call;
}

page_result watch_actor_events(const page_request& asked, const edge_backend& node) {
  if (auto refusal = refuse_event_reader(asked, node))
    return std::move(*refusal);
  stream_wish wish;
  wish.service = actor_service;
  wish.prefix = std::string{asked.name} + '/';
  if (const auto* key = asked.query.find("key")) {
    wish.key = wish.prefix + *key;
    wish.only_key = {*wish.key, outline_of_actor_event};
    wish.shows_tasks = may_read_all_keys(asked, node);
  }
  if (const auto wrong = asked.query.read("from", 0, INT64_MAX, wish.from))
    return bad_parameter(*wrong);
  wish.only_new = asked.query.find("from") == nullptr;
  if (const auto text = asked.fields.last_event; !text.empty()) {
    const auto [rest, failed] = std::from_chars(text.data(), text.data() + text.size(), wish.from);
    if (failed != std::errc{} || rest != text.data() + text.size() || wish.from >= INT64_MAX)
      return bad_parameter("Last-Event-ID is not the position of an event.");
    ++wish.from;
    wish.only_new = false;
  }
  // A client that reconnects before the group's first event must not miss it.
  if (wish.only_new)
    wish.seen = "0";
  return wish;
}

std::optional<failure> actor_events(std::string& out, const feed_row& row, stream_wish& wish) {
  effect_wire::Event event;
  if (!event.ParseFromArray(row.bytes.view().data(), static_cast<int>(row.bytes.size())))
    return failure{errc::corrupt, "An event is damaged."};
  const auto is_old = std::exchange(wish.passing, false);
  if (event.position() < wish.from)
    return std::nullopt;
  if (wish.from > 0 && event.previous() >= wish.from && !row.follows_skipped)
    return failure{errc::compacted, "Events from the position " + std::to_string(wish.from) +
                                        " on were erased. Use from=0 for the oldest retained event."};
  wish.from = event.position() + 1;
  wish.seen = std::to_string(event.position());
  const auto key = qualified_key(event.from());
  if (is_old || (wish.key && event.has_retried()) || is_hidden(event, wish) ||
      !(wish.key ? event.from().has_key() && key == *wish.key : key.starts_with(wish.prefix)))
    return std::nullopt;
  // Readers of server-sent events ignore a field that they do not know.
  out.append("id: ").append(wish.seen).append(event.has_retried() ? "\nretried: " : "\ndata: ");
  wish.progress.append(out, row, row.bytes.view(),
                       [&](std::string& text) { append_actor_event(text, event, wish.shards); });
  wish.progress.tail(out) += "\n\n";
  wish.progress.sent_id = wish.seen;
  return std::nullopt;
}

}  // namespace quorate::pages
