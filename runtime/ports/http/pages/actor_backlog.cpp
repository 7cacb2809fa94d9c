// SPDX-License-Identifier: BSD-3-Clause
// The routes that list and repair one group's timers, messages, dead letters and consumers.
#include "runtime/encoding/hex.hpp"
#include "runtime/framework/effects/effect_admin.hpp"
#include "runtime/framework/effects/event_retention.hpp"
#include "runtime/framework/queues/queue_requests.hpp"
#include "runtime/framework/replicated/codec/json_codec.hpp"
#include "runtime/machines/actor_machine.hpp"
#include "runtime/ports/gateway/monitor_backend.hpp"
#include "runtime/ports/http/http_options.hpp"
#include "runtime/ports/http/json_text.hpp"
#include "runtime/ports/http/pages/actor_repairs.hpp"
#include "runtime/ports/http/pages/json_body.hpp"
#include "runtime/ports/http/pages/pages.hpp"
#include "runtime/ports/http/pages/paging.hpp"
#include "runtime/ports/http/pages/surveys.hpp"

#include <nlohmann/json.hpp>

namespace quorate::pages {

namespace {

using effect_wire::Repair;
using effect_wire::Selection;

nlohmann::ordered_json backlog_json(const effect_wire::Head& head) {
  nlohmann::ordered_json page{{"timers", head.timers()},    {"next_timer_ms", nullptr},
                              {"messages", head.letters()}, {"message_bytes", head.letter_bytes()},
                              {"events", head.events()},    {"dead_letters", dead_letters_in(head)},
                              {"time_ms", head.now_ms()},   {"paused", head.paused()}};
  if (head.is_isolated())
    page["isolated"] = true;
  if (head.timers() > 0)
    page["next_timer_ms"] = effect_rows::number_in(head.first_timer());
  return page;
}

nlohmann::ordered_json retention_json(const effect_wire::Head& head) {
  const auto& set = head.retention();
  return {{"max_events", set.events_max() != 0 ? set.events_max() : event_retention{}.events_max},
          {"max_bytes", set.bytes_max() != 0 ? set.bytes_max() : event_retention{}.bytes_max},
          {"max_age_ms", set.age_max_ms()},
          {"events", head.events()},
          {"event_bytes", head.event_bytes()}};
}

/// Names the queue that a letter is for, and says what a message between a queue and a run is.
void describe_queue_letter(nlohmann::ordered_json& entry, const effect_wire::Letter& letter) {
  if (const auto queue = queue_name_in(letter.to().key()))
    entry["queue"] = *queue;
  const auto message = letter.type().starts_with(workflow_messages::prefix)
                           ? parse_queue_message(letter.body())
                           : std::nullopt;
  if (const auto* field =
          message ? queue_wire::Message::descriptor()->FindFieldByNumber(message->what_case()) : nullptr)
    entry["queue_message"] = field->name();
}

nlohmann::ordered_json letter_json(const effect_wire::Letter& letter, Selection::Table table) {
  auto entry = nlohmann::ordered_json::object();
  if (table != Selection::TIMERS)
    entry["id"] = letter.number();
  if (table == Selection::OUTBOX)
    entry["keyspace"] = letter.to().keyspace();
  entry["actor"] = letter.to().actor();
  if (letter.to().has_key())
    set_bytes_field(entry, "key", letter.to().key());
  if (letter.has_timer())
    set_bytes_field(entry, "timer", letter.timer());
  if (letter.has_job()) {
    set_bytes_field(entry, "consumer", letter.job().consumer());
    entry["position"] = letter.job().position();
  }
  entry[table == Selection::TIMERS ? "due_ms" : "time_ms"] = letter.time_ms();
  entry["message"] = letter.type();
  describe_queue_letter(entry, letter);
  if (table == Selection::DEAD_LETTERS)
    entry["reason"] = letter.reason();
  entry.update(nlohmann::ordered_json::parse("{" + stored_body_fields(letter.type(), letter.body()) + "}"));
  return entry;
}

nlohmann::ordered_json consumer_json(const effect_wire::Listing::Cursor& consumer) {
  nlohmann::ordered_json entry{{"actor", consumer.actor()}};
  set_bytes_field(entry, "consumer", consumer.name());
  entry.update({{"cursor", consumer.state().cursor()},
                {"epoch", consumer.state().epoch()},
                {"types", consumer.state().types()},
                {"lease_until_ms", consumer.state().until_ms()},
                {"waiting_since_ms", nullptr},
                {"waiting_position", nullptr}});
  if (consumer.has_waiting_since_ms())
    entry.update({{"waiting_since_ms", consumer.waiting_since_ms()},
                  {"waiting_position", consumer.waiting_position()}});
  return entry;
}

nlohmann::ordered_json listing_json(const effect_wire::Listing& listing, Selection::Table table) {
  constexpr std::array names{"timers", "outbox", "dead_letters", "consumers", "inbox"};
  auto list = nlohmann::ordered_json::array();
  for (const auto& letter : listing.letters())
    list.push_back(letter_json(letter, table));
  for (const auto& consumer : listing.consumers())
    list.push_back(consumer_json(consumer));
  nlohmann::ordered_json page{{names.at(static_cast<std::size_t>(table)), std::move(list)},
                              {"next", nullptr}};
  if (listing.has_next())
    page["next"] = encoding::to_hex(listing.next());
  return page;
}

nlohmann::ordered_json repaired_json(const effect_wire::Repaired& result) {
  nlohmann::ordered_json page{{"count", result.count()}};
  if (result.has_next())
    page.update({{"next", result.next()}, {"before", result.before()}});
  return page;
}

template <class Response, class ToJson>
auto answer_with(ToJson to_json) {
  return [to_json](std::string_view body) {
    Response response;
    if (!response.ParseFromArray(body.data(), static_cast<int>(body.size())))
      return unreadable_answer();
    // A reason is any bytes.
    return http_answer{.body =
                           to_json(response).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace)};
  };
}

/// Reads the parameters "actor" and "key". Returns what is wrong with them or with the node.
std::optional<http_answer> read_selection(const page_request& asked, const edge_backend& node,
                                          Selection& selection) {
  const auto* actor = asked.query.find("actor");
  if (auto refusal = refuse_without_effects(node, actor))
    return refusal;
  if (actor != nullptr)
    selection.set_actor(*actor);
  const auto* key = asked.query.find("key");
  if (key != nullptr && actor == nullptr)
    return bad_parameter(R"(The parameter "key" needs the parameter "actor".)");
  if (key != nullptr)
    selection.set_key(*key);
  return std::nullopt;
}

page_result query_actor_service(const page_request& asked, std::string_view query,
                                std::function<http_answer(std::string_view)> answer) {
  own_request read{{}, std::move(answer)};
  if (auto wrong = read_consistency(asked.query, read.request.kind))
    return std::move(*wrong);
  read.request.body = to_service(actor_service, query);
  return read;
}

page_result list_table(const page_request& asked, const edge_backend& node, Selection::Table table) {
  effect_wire::Inspection wanted;
  wanted.mutable_of()->set_table(table);
  if (auto wrong = read_selection(asked, node, *wanted.mutable_of()))
    return std::move(*wrong);
  if (auto wrong = read_paging(asked.query, limits::inspected_rows_max, wanted))
    return std::move(*wrong);
  if (asked.query.find("from") != nullptr && !asked.keyspace.empty() && asked.query.find("shard") == nullptr)
    return bad_parameter(R"(Each shard has its own pages, so "from" needs the parameter "shard".)");
  return query_actor_service(asked, std::string{inspection_query} + wanted.SerializeAsString(),
                             answer_with<effect_wire::Listing>([table](const effect_wire::Listing& listing) {
                               return listing_json(listing, table);
                             }));
}

/// Changes the timer or consumer that the parameter `name` identifies. By default it is erased.
page_result change_named(const page_request& asked, const edge_backend& node, Selection::Table table,
                         const std::string& name, Repair repair = {}) {
  repair.mutable_of()->set_table(table);
  if (auto wrong = read_selection(asked, node, *repair.mutable_of()))
    return std::move(*wrong);
  const auto* value = asked.query.find(name);
  if (value == nullptr || repair.of().actor().empty())
    return bad_parameter(R"(The parameters "actor" and ")" + name + R"(" are required.)");
  repair.set_name(*value);
  return repair_request(std::move(repair));
}

page_result change_letters(const page_request& asked, const edge_backend& node, Selection::Table table,
                           Repair::Action action) {
  Repair repair;
  repair.set_action(action);
  repair.mutable_of()->set_table(table);
  if (auto wrong = read_selection(asked, node, *repair.mutable_of()))
    return std::move(*wrong);
  constexpr std::uint64_t unset = UINT64_MAX;
  auto all = false;
  auto id = unset;
  auto before = unset;
  std::uint64_t from = 0;
  for (const auto& wrong :
       {asked.query.read_flag("all", all), asked.query.read("id", 0, INT64_MAX, id),
        asked.query.read("from", 0, INT64_MAX, from), asked.query.read("before", 0, INT64_MAX, before)})
    if (wrong)
      return bad_parameter(*wrong);
  if (all == (id != unset))
    return bad_parameter(R"(Give either the parameter "id" or all=true.)");
  repair.set_from(all ? from : id);
  if (!all || before != unset)
    repair.set_before(all ? before : id + 1);
  return repair_request(std::move(repair));
}

page_result change_group(const edge_backend& node, Repair::Action action) {
  if (auto refusal = refuse_without_effects(node, nullptr))
    return std::move(*refusal);
  Repair repair;
  repair.set_action(action);
  return repair_request(std::move(repair));
}

}  // namespace

own_request repair_request(Repair repair) {
  own_request write{{}, answer_with<effect_wire::Repaired>(&repaired_json)};
  write.request.kind = request_kind::write;
  if (repair.action() == Repair::ERASE && repair.of().table() == Selection::TIMERS &&
      !repair.of().actor().empty())
    write.request.key = repair.of().actor() + "/" + repair.of().key();
  effect_wire::Request request;
  *request.mutable_repair() = std::move(repair);
  write.request.body = encode_effects_request(request);
  return write;
}

std::optional<http_answer> refuse_without_effects(const edge_backend& node, const std::string* actor) {
  const auto* machine = node.data->hosted_machine();
  if (machine == nullptr)
    return error_answer(http_error::no_quorum, "This node is not ready; try another node.");
  // Another machine might take the request for one of its own.
  if (actors_of(*machine).empty())
    return error_answer(http_error::not_found, "This node's program has no replicated actors.");
  if (actor != nullptr && find_actor(actors_of(*machine), *actor) == nullptr)
    return error_answer(http_error::not_found, "Unknown actor " + in_quotes(*actor) + "; see GET /actors.");
  if (const auto level = node.data->level(); level != 0 && level < actor_effects_level)
    return error_answer(http_error::not_spoken, "Timers, messages and events of actors need feature level 6; "
                                                "upgrade all nodes and raise the level.");
  return std::nullopt;
}

std::optional<http_answer> refuse_below_level(const edge_backend& node, std::uint32_t level,
                                              const std::string& feature) {
  if (node.data->level() == 0 || node.data->level() >= level)
    return refuse_without_effects(node, nullptr);
  return error_answer(http_error::not_spoken, feature + " needs feature level " + std::to_string(level) +
                                                  "; upgrade all nodes and raise the level.");
}

page_result get_event_retention(const page_request& asked, const edge_backend& node) {
  if (auto refusal = refuse_without_effects(node, nullptr))
    return std::move(*refusal);
  return query_actor_service(asked, effects_head_query, answer_with<effect_wire::Head>(&retention_json));
}

page_result put_event_retention(const page_request& asked, const edge_backend& node) {
  using effect_wire::Retention;
  if (auto refusal = refuse_below_level(node, event_retention_level, "Setting the retention"))
    return std::move(*refusal);
  Repair repair;
  repair.set_action(Repair::SET_RETENTION);
  for (const auto& [name, set] : {std::pair{"max_events", &Retention::set_events_max},
                                  {"max_bytes", &Retention::set_bytes_max},
                                  {"max_age_ms", &Retention::set_age_max_ms}}) {
    std::uint64_t value = 0;
    if (const auto wrong = asked.query.read(name, 0, INT64_MAX, value))
      return bad_parameter(*wrong);
    if (asked.query.find(name) != nullptr)
      std::invoke(set, repair.mutable_retention(), value);
  }
  if (!repair.has_retention())
    return bad_parameter(
        R"(Give at least one of the parameters "max_events", "max_bytes" and "max_age_ms".)");
  return repair_request(std::move(repair));
}

page_result trim_actor_events(const page_request& asked, const edge_backend& node) {
  if (auto refusal = refuse_below_level(node, event_retention_level, "Erasing events"))
    return std::move(*refusal);
  std::uint64_t before = 0;
  if (const auto wrong = asked.query.read("before", 1, INT64_MAX, before))
    return bad_parameter(*wrong);
  Repair repair;
  repair.set_action(Repair::TRIM_EVENTS);
  repair.mutable_retention()->set_events_max(1);
  if (before != 0)
    repair.set_before(before);
  return repair_request(std::move(repair));
}

page_result get_actor_status(const page_request& asked, const edge_backend& node) {
  if (!node.data->has_joined())
    return error_answer(http_error::not_found, "This endpoint is not available on this node.");
  if (auto survey = survey_if_asked(survey_topic::actors, asked, node))
    return std::move(*survey);
  auto page = node.monitor->actor_status();
  if (page.empty())
    return error_answer(http_error::not_ready, "This node's disk did not respond in time; try again.");
  return http_answer{.body = std::move(page)};
}

page_result get_actor_backlog(const page_request& asked, const edge_backend& node) {
  if (auto refusal = refuse_without_effects(node, nullptr))
    return std::move(*refusal);
  return query_actor_service(asked, effects_head_query, answer_with<effect_wire::Head>(&backlog_json));
}

page_result get_actor_timers(const page_request& asked, const edge_backend& node) {
  return list_table(asked, node, Selection::TIMERS);
}

page_result get_actor_outbox(const page_request& asked, const edge_backend& node) {
  return list_table(asked, node, Selection::OUTBOX);
}

page_result get_actor_inbox(const page_request& asked, const edge_backend& node) {
  return list_table(asked, node, Selection::INBOX);
}

page_result get_dead_letters(const page_request& asked, const edge_backend& node) {
  return list_table(asked, node, Selection::DEAD_LETTERS);
}

page_result get_actor_consumers(const page_request& asked, const edge_backend& node) {
  return list_table(asked, node, Selection::CONSUMERS);
}

page_result delete_actor_timer(const page_request& asked, const edge_backend& node) {
  return change_named(asked, node, Selection::TIMERS, "timer");
}

page_result delete_actor_consumer(const page_request& asked, const edge_backend& node) {
  return change_named(asked, node, Selection::CONSUMERS, "consumer");
}

page_result skip_actor_events(const page_request& asked, const edge_backend& node) {
  std::uint64_t position = 0;
  if (const auto wrong = asked.query.read("position", 1, INT64_MAX, position); wrong || position == 0)
    return bad_parameter(wrong.value_or(R"(The parameter "position" is required.)"));
  Repair repair;
  repair.set_action(Repair::SKIP);
  repair.set_from(position);
  return change_named(asked, node, Selection::CONSUMERS, "consumer", std::move(repair));
}

page_result delete_from_actor_inbox(const page_request& asked, const edge_backend& node) {
  return change_letters(asked, node, Selection::INBOX, Repair::ERASE);
}

page_result delete_from_actor_outbox(const page_request& asked, const edge_backend& node) {
  return change_letters(asked, node, Selection::OUTBOX, Repair::ERASE);
}

page_result delete_dead_letters(const page_request& asked, const edge_backend& node) {
  return change_letters(asked, node, Selection::DEAD_LETTERS, Repair::ERASE);
}

page_result retry_dead_letters(const page_request& asked, const edge_backend& node) {
  return change_letters(asked, node, Selection::DEAD_LETTERS, Repair::RETRY);
}

page_result reset_actor_time(const page_request&, const edge_backend& node) {
  return change_group(node, Repair::RESET_TIME);
}

page_result pause_actors(const page_request&, const edge_backend& node) {
  return change_group(node, Repair::PAUSE);
}

page_result resume_actors(const page_request&, const edge_backend& node) {
  return change_group(node, Repair::RESUME);
}

}  // namespace quorate::pages
