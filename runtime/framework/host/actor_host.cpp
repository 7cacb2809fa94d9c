// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/host/actor_host.hpp"

#include "actors/bytes.hpp"
#include "actors/execution_scope.hpp"
#include "actors/storage_failure.hpp"
#include "actors/wording.hpp"
#include "runtime/framework/effects/effect_admin.hpp"
#include "runtime/framework/effects/event_table.hpp"
#include "runtime/framework/effects/singleton_leases.hpp"
#include "runtime/framework/effects/workflow_requests.hpp"
#include "runtime/framework/host/actor_batch.hpp"
#include "runtime/framework/host/actor_placement.hpp"
#include "runtime/framework/host/actor_split.hpp"
#include "runtime/framework/host/entity_admin.hpp"
#include "runtime/framework/host/program_schema.hpp"
#include "runtime/framework/host/queue_host.hpp"
#include "runtime/framework/host/workflow_upgrade.hpp"
#include "runtime/framework/replicated/actor_features.hpp"

namespace quorate {

namespace {

std::string describe_feature(std::string_view feature, std::uint32_t version, bool has_older) {
  const auto slash = feature.find_first_of("/@");
  const auto actor = "the actor " + quoted(feature.substr(0, slash));
  if (slash != std::string_view::npos && feature[slash] == '@')
    return (feature.contains(':') ? "the rule " : "the keyspace ") + quoted(feature.substr(slash + 1)) +
           " for " + actor;
  if (feature.contains("//"))
    return "the internal message " + quoted(feature.substr(slash + 2)) + " of " + actor;
  if (slash == std::string_view::npos)
    return has_older ? "version " + std::to_string(version) + " of " + actor : actor;
  return (has_older ? "a key for the command " : "the command ") + quoted(feature.substr(slash + 1)) +
         " of " + actor;
}

machine_answer unknown_actor(std::string_view name) {
  return {errc::invalid_command,
          "This node's program has no actor " + quoted(name.substr(0, limits::actor_name_bytes_max)) + "."};
}

machine_answer run_metered_query(const message_handler& handler, const handler_call& call,
                                 message_meter& meter, lap_timer timer) {
  try {
    auto answer = run_handler(handler, call);
    meter.count_response(answer.code, timer.lap());
    return answer;
  } catch (const storage_failure&) {
    throw;
  } catch (const invariant_broken&) {
    throw;
  } catch (const std::exception& e) {
    meter.count_exception(timer.lap());
    // Only an administrator gets the text.
    if (!call.rows.get(effect_rows::query_caller).value_or("").starts_with('u'))
      throw;
    execution_scope::leave_handler();
    const auto reference = std::to_string(effects_of(call).now_ms());
    effects_of(call).log(call, "the query " + quoted(handler.name) + " has failed, with the reference " +
                                   reference + ": " + e.what());
    return {errc::invalid_command, failure_texts::hidden(reference)};
  } catch (...) {
    meter.count_exception(timer.lap());
    throw;
  }
}

std::vector<access_need> actor_needs(access_verb verb, std::string_view request) {
  const auto envelope = parse_envelope(request);
  if (!envelope)
    return {};
  auto key = qualified_key(*envelope);
  if (envelope->key)
    return {access_need::key(verb, key)};
  // '0' follows '/', so this is the range of all the actor's keys.
  return {{verb, 0, std::move(key), std::string{envelope->actor} + '0'}};
}

}  // namespace

actor_host::actor_host(actor_list actors)
    : actors_(std::move(actors)), meters_(std::make_shared<actor_meters>(*actors_)),
      schema_(std::make_shared<const program_schema>(*actors_)) {}

bool actor_host::is_enabled(const store_view& rows, std::string_view actor, std::string_view message) {
  return actor_features::version_of(rows, actor_features::command(actor, message)) != 0;
}

std::optional<std::uint32_t> actor_host::enabled_version(const store_view& rows, std::string_view actor) {
  const auto version = actor_features::version_of(rows, actor);
  return version == 0 ? std::nullopt : std::optional{version};
}

void actor_host::apply(log_index index, std::span<const command_view> commands, machine_state& state,
                       std::vector<machine_answer>& answers) {
  // Members of release 4716c50 give this answer, and it becomes part of the state.
  if (state.level() < program_features_level) {
    answers.insert(answers.end(), commands.size(), {errc::invalid_command, "This cluster has no service 2."});
    return;
  }
  const group_location at{keyspace_, shard_, shards_};
  actor_batch batch{*actors_, *schema_, *meters_, at, index, state, client_time_};
  for (const auto& c : commands)
    answers.push_back(batch.execute(c));
}

machine_answer actor_host::last_event(std::string_view of_actor, const store_view& view) const {
  if (!of_actor.empty()) {
    const auto* actor = find_actor(*actors_, of_actor);
    if (actor == nullptr)
      return unknown_actor(of_actor);
    // The events that an actor has published before its move stay here.
    if (!actor_features::read(view, actor->name).has_moved)
      if (auto refusal = check_placement(*actor, {keyspace_, shard_, shards_}, view,
                                         actor->keyspace ? schema_level : level_for_queries(view)))
        return std::move(*refusal);
  }
  effect_wire::Head head;
  head.set_event_last(read_effects_head(view).event_last());
  return {errc::ok, head.SerializeAsString()};
}

machine_answer actor_host::query(std::string_view request, const store_view& view) const {
  if (request == effects_head_query)
    return {errc::ok, read_effects_head(view).SerializeAsString()};
  if (request.starts_with(last_event_query))
    return last_event(request.substr(0, request.find('/')).substr(last_event_query.size()), view);
  if (request == lease_request_tag)
    return {errc::ok, read_leases(view).SerializeAsString()};
  if (request == dead_letters_query)
    return {errc::ok, read_dead_letters(view).SerializeAsString()};
  if (request.starts_with(misplaced_query))
    return list_misplaced_rows(request.substr(misplaced_query.size()), view, {keyspace_, shard_, shards_});
  if (request.starts_with(entity_list_query))
    return list_entities(request.substr(entity_list_query.size()), view, {keyspace_, shard_, shards_});
  if (request.starts_with(entity_query))
    return show_entity(request.substr(entity_query.size()), view, {keyspace_, shard_, shards_});
  if (effect_wire::Inspection wanted;
      request.starts_with(inspection_query) &&
      wanted.ParseFromString(std::string{request.substr(inspection_query.size())}))
    return {errc::ok, list_effects(view, wanted).SerializeAsString()};
  const auto envelope = parse_envelope(request);
  if (!envelope)
    return malformed_envelope();
  const auto* actor = find_actor(*actors_, envelope->actor);
  if (actor == nullptr)
    return unknown_actor(envelope->actor);
  const auto* handler = actor->find(envelope->message_name);
  if (handler == nullptr || !handler->is_query || handler->is_internal)
    return {errc::invalid_command, "The actor " + quoted(envelope->actor) + " has no query " +
                                       quoted(envelope->message_name) + " in this node's program."};
  auto& meter = meters_->of[static_cast<std::size_t>(actor - actors_->data())];
  meter.queries.fetch_add(1, std::memory_order_relaxed);
  const auto feature = actor_features::read(view, actor->name);
  if (feature.has_moved || is_elsewhere(*actor, keyspace_))
    if (auto refusal = check_placement(*actor, {keyspace_, shard_, shards_}, view, level_for_queries(view)))
      return std::move(*refusal);
  query_effects effects{view, *meters_->outlet};
  const auto version = feature.version != 0 ? feature.version : actor->version;
  handler_call call{envelope->actor, envelope->key, envelope->message, view, nullptr, version, &effects,
                    false,           shard_};
  std::string fault;
  call.definition = actor;
  call.is_in_keyspace = !keyspace_.empty();
  call.fault = &fault;
  call.shards = shards_;
  if (feature.has_foreign_rows)
    call.is_foreign = foreign_row_test(shard_, shards_, view);
  if (actor->workflow != nullptr && is_for_queue(*envelope))
    return answer_queue_query(*envelope, call);
  if (auto* guard = handler_guard::current())
    if (auto refusal = guard->enter({envelope->actor, handler->name, envelope->key.value_or("")}, {}))
      return {errc::invalid_command, std::move(*refusal)};
  return run_metered_query(*handler, call, meter.of(*actor, *handler), lap_timer{meters_->clock});
}

std::vector<access_need> actor_host::needs_in_state(const command_view& command, const store_view&) const {
  if (const auto envelope = parse_envelope(command.body))
    return further_workflow_needs(*envelope);
  const auto request = parse_effects_request(command.body);
  if (request && request->has_repair())
    return {{access_verb::admin}};
  if (!request || !request->has_consume())
    return {};
  // A consumer that stops holds up the actor's commands, so reading alone is not enough.
  const auto& actor = request->consume().actor();
  return {{access_verb::read, 0, actor + '/', actor + '0'},
          {access_verb::write, 0, actor + '/', actor + '0'}};
}

std::optional<std::vector<access_need>> actor_host::revised_needs_in_state(const command_view& command,
                                                                           const store_view&,
                                                                           std::uint32_t level) const {
  const auto first_level = command.body.starts_with(effects_request_tag)
                               ? actor_effects_level
                               : std::max(workflows_level, level_of_envelope(command.body));
  return level < first_level ? std::optional{std::vector<access_need>{}} : std::nullopt;
}

std::vector<event_rows> actor_host::events() const {
  if (actors_->empty())
    return {};
  return {{0, std::string{effect_rows::event}, &expand_actor_event, std::string{effect_rows::pruning},
           nullptr, std::string{effect_rows::hidden_version}}};
}

partial_access::event_redactor actor_host::redactor_of(service_id) const {
  return &redact_actor_event;
}

void actor_host::skip_past(machine_state& state, std::uint64_t floor) const {
  // A backup may have been taken during a split, which does not continue here.
  unprepare_actor_rows(state);
  effect_tables tables{state};
  auto& head = tables.head();
  if (head.now_ms() == 0)
    return;
  if (head.source() != 0)
    head.set_source(group_location{keyspace_, shard_, shards_}.mixed_with(head.source(), floor));
  // The original may still be running, and a copy must not act on other keyspaces unless it is told to.
  if (head.keyspace() != keyspace_ && head.timers() + head.letters() > 0)
    head.set_paused(true);
  head.set_keyspace(keyspace_);
  event_table{state, head}.forget_holders();
  tables.save();
}

void actor_host::set_shard(std::string_view keyspace, std::uint32_t shard) {
  keyspace_ = keyspace;
  shard_ = shard;
}

status actor_host::check_split(const store_view& state) const {
  if (auto missing = check_enabled(state))
    return failure{errc::precondition_failed, std::move(missing->message)};
  return check_actor_rows(*actors_, state);
}

status actor_host::check_clients_for_split(const store_view& state) const {
  return check_workers_for_split(state);
}

status actor_host::prepare_split(machine_state& state) const {
  return prepare_actor_rows(state);
}

void actor_host::cancel_split(machine_state& state) const {
  unprepare_actor_rows(state);
}

void actor_host::inherit(machine_state& state, std::uint32_t earlier_shards) const {
  inherit_actor_rows(*actors_, {keyspace_, shard_, shards_}, state, earlier_shards);
}

bool actor_host::needs_pruning(const store_view& state) const {
  return has_unpruned_actor_rows(state);
}

void actor_host::prune(machine_state& state) const {
  prune_actor_rows({keyspace_, shard_, shards_}, state);
}

const message_handler* actor_host::find_handler(const actor_envelope& envelope) const {
  const auto* actor = find_actor(*actors_, envelope.actor);
  return actor == nullptr ? nullptr : actor->find(envelope.message_name);
}

bool actor_host::calls_user_code(const command_view& command) const {
  return !command.body.starts_with(lease_request_tag) && !is_schema_request(command.body);
}

std::optional<std::string> actor_host::user_query_type(std::string_view request) const {
  const auto envelope = parse_envelope(request);
  if (!envelope || find_handler(*envelope) == nullptr)
    return std::nullopt;
  return actor_features::command(envelope->actor, envelope->message_name);
}

bool actor_host::frees_space(const command_view& command) const {
  if (const auto request = parse_effects_request(command.body)) {
    if (effect_wire::EntityRow row; request->repair().action() == effect_wire::Repair::CORRECT)
      return row.ParseFromString(request->repair().row()) && !row.has_value();
    return request->has_consume() || request->has_schema() ||
           (request->has_repair() && request->repair().action() != effect_wire::Repair::RETRY);
  }
  const auto envelope = parse_envelope(command.body);
  // A worker that could not renew its claims would lose them.
  if (envelope && envelope->message_name == workflow_messages::task_done && is_for_queue(*envelope))
    return true;
  const auto* handler = envelope ? find_handler(*envelope) : nullptr;
  if (handler == nullptr || !handler->frees_space)
    return false;
  if (auto* guard = handler_guard::current();
      guard != nullptr && guard->enter({envelope->actor, handler->name, envelope->key.value_or("")}, {}))
    return false;
  try {
    return handler->frees_space(envelope->message);
  } catch (const std::exception&) {
    return false;
  }
}

status actor_host::check_on_arrival(const command_view& command) const {
  const auto envelope = checks_arrivals_ ? parse_envelope(command.body) : std::nullopt;
  const auto* handler = envelope ? find_handler(*envelope) : nullptr;
  auto fault = handler != nullptr && handler->check_on_arrival != nullptr
                   ? handler->check_on_arrival(envelope->message)
                   : std::nullopt;
  return fault ? status{failure{errc::precondition_failed, std::move(*fault)}} : status{};
}

std::vector<access_need> actor_host::needs(const command_view& command) const {
  // It needs `admin` too. This puts the key into the audit log of a correction that is sent as bytes.
  if (const auto correction = correction_in(command.body))
    return {access_need::key(access_verb::write, correction->of().actor() + '/' + correction->of().key())};
  auto all = actor_needs(access_verb::write, command.body);
  const auto envelope = level_of_envelope(command.body) != 0 ? parse_envelope(command.body) : std::nullopt;
  if (envelope && !envelope->start_name.empty())
    all.push_back(actor_needs(access_verb::write, command.body).front());
  if (envelope && (envelope->awaits_event || envelope->signal_id))
    all.push_back(actor_needs(access_verb::read, command.body).front());
  return all;
}

std::optional<std::vector<access_need>> actor_host::revised_needs(const command_view& command,
                                                                  std::uint32_t level) const {
  // Earlier releases cannot parse such a command.
  return level < level_of_envelope(command.body) ||
                 (level < entity_admin_level && correction_in(command.body))
             ? std::optional{std::vector<access_need>{}}
             : std::nullopt;
}

std::vector<access_need> actor_host::needs_to_ask(std::string_view request) const {
  if (request.starts_with(effects_request_tag) && !request.starts_with(last_event_query))
    return {{access_verb::admin}};
  if (request.starts_with(last_event_query) && request.contains('/'))
    return {access_need::key(access_verb::read, request.substr(last_event_query.size()))};
  if (request == lease_request_tag)
    return {{access_verb::observe}};
  if (const auto envelope = parse_envelope(request); envelope && asks_for_more_than_status(*envelope))
    return {{access_verb::admin}};
  return actor_needs(access_verb::read, request);
}

std::optional<std::vector<access_need>> actor_host::alternative_needs_to_ask(std::string_view request,
                                                                             const principal_view&,
                                                                             const store_view&) const {
  // Not in `needs_to_ask`, whose ranges must lie in the request's shard.
  const auto envelope = parse_envelope(request);
  return envelope ? workflow_query_needs(*envelope) : entity_list_needs(request);
}

feature_set actor_host::features() const {
  feature_set own;
  for (const auto& actor : *actors_) {
    own.emplace(actor.name, actor.version);
    if (actor.keyspace)
      own.emplace(actor_features::placement(actor.name, *actor.keyspace), 1);
    for (const auto& rule : actor.splits)
      if (auto feature = actor_features::split_rule(actor.name, rule))
        own.emplace(std::move(*feature), 1);
    for (const auto& handler : actor.handlers)
      if (!handler.is_query || handler.is_asked)
        own.emplace(handler.is_internal || handler.is_query
                        ? actor_features::internal(actor.name, handler.name)
                        : actor_features::command(actor.name, handler.name),
                    handler.key_of ? actor_features::keyed : actor_features::unkeyed);
  }
  return own;
}

void actor_host::enable(const feature_set& common, machine_state& state) const {
  if (state.level() >= task_queues_level && level_for_queries(state) < task_queues_level)
    begin_workflow_upgrade(state);
  note_level(state);
  for (const auto& [feature, version] : common)
    if (const auto before = actor_features::read(state, feature); version > before.version) {
      // A command has become internal, or the reverse. Earlier releases stop instead, so this needs no feature level.
      const auto other = actor_features::other_form(feature);
      const auto replaced = actor_features::version_of(state, other);
      if (replaced != 0)
        state.erase(std::string{actor_features::rows} + other);
      const auto is_prepared = actor_features::is_actor(feature) && are_actor_rows_prepared(state);
      actor_features::write(state, feature,
                            {std::max(version, replaced), before.has_foreign_rows, is_prepared,
                             before.has_moved, before.schema});
    }
}

status actor_host::check_enabled(const store_view& state) const {
  const auto own = features();
  status missing;
  state.scan(actor_features::rows, actor_features::rows_end, [&](std::string_view key, std::string_view row) {
    const auto feature = key.substr(actor_features::rows.size());
    const auto version = byte_reader{row}.little<std::uint32_t>();
    // An actor may leave group 0 without data, or after a move. `check_schema` sees to that.
    const auto* bound =
        feature.ends_with('@') ? find_actor(*actors_, feature.substr(0, feature.size() - 1)) : nullptr;
    if (const auto known = actor_features::version_in(own, feature);
        known < version && !(bound != nullptr && bound->keyspace && level_for_queries(state) >= schema_level))
      missing = failure{errc::bad_config,
                        "the cluster uses " + describe_feature(feature, version, known != 0) +
                            ", which this program lacks; run this node with the cluster's current program"};
    return !missing;
  });
  return missing;
}

status actor_host::check_schema(const store_view& state, bool is_group_0) const {
  if (auto conflict = schema_->check(read_schema(state)))
    return conflict;
  return is_group_0 ? check_new_keyspaces(*actors_, state) : status{};
}

std::optional<payload> actor_host::unrecorded_schema(const store_view& state) const {
  const auto missing = schema_->unrecorded_parts(state);
  if (missing.parts().empty())
    return std::nullopt;
  effect_wire::Request request;
  request.set_schema(missing.SerializeAsString());
  return encode_effects_request(request);
}

}  // namespace quorate
