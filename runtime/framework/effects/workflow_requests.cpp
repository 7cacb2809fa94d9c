// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/effects/workflow_requests.hpp"

#include "actors/crc32c.hpp"
#include "runtime/encoding/base64.hpp"
#include "runtime/framework/effects/effect_rows.hpp"
#include "runtime/framework/replicated/collection.hpp"

#include <algorithm>
#include <format>

namespace quorate {

namespace {

template <class Query>
std::optional<Query> parsed_query(const actor_envelope& envelope, std::string_view name) {
  Query query;
  return envelope.message_name == name &&
                 query.ParseFromArray(envelope.message.data(), static_cast<int>(envelope.message.size()))
             ? std::optional{std::move(query)}
             : std::nullopt;
}

actor_request beat_request(std::string_view workflow, std::string_view key, const effect_wire::Ticket& task,
                           workflow_wire::Extension::Heartbeat beat) {
  workflow_wire::Extension extension;
  *beat.mutable_ticket() = task;
  *extension.mutable_heartbeat() = std::move(beat);
  return make_actor_request({workflow, workflow_messages::task_done, key, encode_extension(extension)},
                            false);
}

bool is_query_of_queue(const actor_envelope& query) {
  return query.message_name == workflow_messages::show && is_queue_message(query.message);
}

/// A token is an Event with only the run and the task. Its position is a checksum, unless the run began below feature level 10,
/// whose tasks keep the tokens that workers already have.
std::string token_bytes(const effect_wire::Event& event) {
  effect_wire::Event token;
  token.mutable_from()->set_actor(event.from().actor());
  token.mutable_from()->set_key(event.from().key());
  *token.mutable_task() = event.task();
  if (event.task().ticket().first_digest() != 0)
    token.set_position(crc32c(token.SerializeAsString()));
  return token.SerializeAsString();
}

}  // namespace

std::vector<detail::collection_split> workflow_split_rules() {
  using split = detail::collection_split;
  return {{std::string{stopped_runs_map}, split::method::by_key, split::key_form::raw},
          {std::string{task_runs_map}, split::method::by_key, split::key_form::raw},
          {std::string{run_index_map}, split::method::by_key, split::key_form::at_offset}};
}

actor_request workflow_request(std::string_view workflow, std::string_view message,
                               std::optional<std::string_view> key,
                               const google::protobuf::MessageLite& body) {
  return make_actor_request({workflow, message, key, body.SerializeAsString()},
                            message == workflow_messages::show || message == workflow_messages::list);
}

std::string encode_extension(const workflow_wire::Extension& extension) {
  return '\0' + extension.SerializeAsString();
}

actor_request erase_run_request(std::string_view workflow, std::string_view key) {
  workflow_wire::Extension extension;
  extension.mutable_erase();
  return make_actor_request({workflow, workflow_messages::terminate, key, encode_extension(extension)},
                            false);
}

std::vector<access_need> further_workflow_needs(const actor_envelope& command) {
  if (command.message_name == workflow_messages::retry ||
      command.message_name == workflow_messages::terminate)
    return {{access_verb::admin}};
  if (command.message_name != workflow_messages::task_done)
    return {};
  // The rights of a consumer. '0' follows '/'.
  const std::string actor{command.actor};
  return {{access_verb::read, 0, actor + '/', actor + '0'},
          {access_verb::write, 0, actor + '/', actor + '0'}};
}

bool asks_for_more_than_status(const actor_envelope& query) {
  const auto show = parsed_query<workflow_wire::Show>(query, workflow_messages::show);
  return show ? show->with_details() || show->with_steps() || show->has_task() : is_query_of_queue(query);
}

bool lists_steps(const workflow_wire::List& list) {
  return list.ranges().empty() || list.with_steps() || list.check() || list.task_waited_ms() != 0;
}

std::optional<std::vector<access_need>> workflow_query_needs(const actor_envelope& query) {
  const std::string actor{query.actor};
  std::vector<access_need> all_keys{{access_verb::read, 0, actor + '/', actor + '0'}};
  if (is_query_of_queue(query))
    return all_keys;
  if (const auto show = parsed_query<workflow_wire::Show>(query, workflow_messages::show))
    return show->with_details() ? std::nullopt : std::optional{all_keys};
  const auto list = parsed_query<workflow_wire::List>(query, workflow_messages::list);
  if (!list || query.key || lists_steps(*list))
    return std::nullopt;
  std::vector<access_need> needs;
  for (const auto& range : list->ranges())
    needs.push_back({access_verb::read, 0, actor + '/' + range.from(),
                     range.to().empty() ? actor + '0' : actor + '/' + range.to()});
  return needs;
}

workflow_wire::Run read_run(const handler_call& call) {
  const auto row = detail::collection::of_entity(call, detail::collection::kind::value, run_value).get({});
  return effect_rows::parse<workflow_wire::Run>(row.value_or(""));
}

actor_request task_check_request(std::string_view workflow, std::string_view key,
                                 const effect_wire::Ticket& task) {
  workflow_wire::Show show;
  *show.mutable_task() = task;
  return workflow_request(workflow, workflow_messages::show, key, show);
}

actor_request heartbeat_request(std::string_view workflow, std::string_view key,
                                const effect_wire::Ticket& task, std::optional<std::string_view> progress) {
  workflow_wire::Extension::Heartbeat beat;
  if (progress)
    beat.set_progress(std::string{*progress});
  return beat_request(workflow, key, task, std::move(beat));
}

actor_request deferral_request(std::string_view workflow, std::string_view key,
                               const effect_wire::Ticket& task) {
  workflow_wire::Extension::Heartbeat beat;
  beat.set_defers(true);
  return beat_request(workflow, key, task, std::move(beat));
}

actor_request overdue_request(std::string_view workflow, std::string_view key,
                              const effect_wire::Ticket& task, std::uint64_t timeout_ms, bool counts) {
  workflow_wire::Extension::Heartbeat beat;
  beat.set_overdue_ms(timeout_ms);
  beat.set_counts_overdue(counts);
  return beat_request(workflow, key, task, std::move(beat));
}

std::optional<workflow_wire::TaskState> task_state_in(std::string_view response) {
  workflow_wire::Report report;
  if (report.ParseFromArray(response.data(), static_cast<int>(response.size())) && report.task_abandoned())
    return std::nullopt;
  return report.task();
}

std::string task_token(const effect_wire::Event& event) {
  return encoding::to_base64(token_bytes(event));
}

std::optional<effect_wire::Event> parse_task_token(std::string_view workflow, std::string_view token) {
  const auto bytes = encoding::from_base64(token);
  effect_wire::Event event;
  if (!bytes || !event.ParseFromString(*bytes) || !event.task().has_ticket() ||
      event.from().actor() != workflow || *bytes != token_bytes(event))
    return std::nullopt;
  event.clear_position();
  return event;
}

std::string task_id(const effect_wire::Ticket& ticket) {
  const auto id = std::format("task-{:x}-{}-{}", ticket.run(), ticket.step(), ticket.item());
  // After a restore, the run may send another task at this position.
  return ticket.first_digest() == 0 ? id : std::format("{}-{:x}", id, ticket.first_digest());
}

}  // namespace quorate
