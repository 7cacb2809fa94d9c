// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/host/actor_batch.hpp"

#include "actors/execution_scope.hpp"
#include "actors/hash.hpp"
#include "actors/storage_failure.hpp"
#include "actors/wording.hpp"
#include "runtime/framework/effects/effect_admin.hpp"
#include "runtime/framework/effects/erasure_sweep.hpp"
#include "runtime/framework/effects/event_table.hpp"
#include "runtime/framework/effects/group_secret.hpp"
#include "runtime/framework/effects/shard_lineage.hpp"
#include "runtime/framework/effects/singleton_leases.hpp"
#include "runtime/framework/effects/time_zones.hpp"
#include "runtime/framework/effects/workflow_requests.hpp"
#include "runtime/framework/host/actor_move.hpp"
#include "runtime/framework/host/actor_placement.hpp"
#include "runtime/framework/host/actor_split.hpp"
#include "runtime/framework/host/entity_admin.hpp"
#include "runtime/framework/host/key_erasure.hpp"
#include "runtime/framework/host/program_schema.hpp"
#include "runtime/framework/host/queue_host.hpp"
#include "runtime/framework/host/workflow_upgrade.hpp"
#include "runtime/framework/replicated/actor_features.hpp"
#include "runtime/framework/replicated/handler_level.hpp"
#include "runtime/framework/replicated/pool_interface.hpp"
#include "runtime/framework/schema/encoding_scope.hpp"
#include "runtime/framework/schema/shape_change.hpp"
#include "runtime/shards/shard_ancestry.hpp"

namespace quorate {

namespace {

constexpr std::size_t rejection_bytes_max = 1024;
constexpr std::size_t noted_failures_max = 20;  // of one Tick or Deliver
// One Tick runs at most this much of the timers and as much of the inbox, however quick their handlers are.
constexpr std::size_t tick_letters_max = 256;
constexpr std::size_t tick_bytes_max = std::size_t{1} << 20;  // of letters and of what their handlers write
constexpr std::size_t tick_rows_max = 2'048;

machine_answer call_handler(const message_handler& handler, const handler_call& call) {
  // Other exceptions go to the executor, which keeps their texts out of the state: builds may word them
  // differently.
  try {
    if (auto response = handler.run(call))
      return {errc::ok, std::move(*response)};
  } catch (const rejection& e) {
    const auto is_letter = call.writable != nullptr && call.fault == nullptr;
    const auto is_bug =
        is_letter && level_of(call) >= schema_level && dynamic_cast<const detail::misuse*>(&e) != nullptr;
    return {is_bug ? errc::invalid_command : errc::precondition_failed,
            std::string{std::string_view{e.what()}.substr(0, rejection_bytes_max)}};
  } catch (const effect_refused& e) {
    return {e.code, e.what()};
  }
  return {errc::invalid_command,
          "The message " + quoted(handler.name) + " for the actor " + quoted(call.actor) +
              (call.fault == nullptr || call.fault->empty() ? std::string{failure_texts::malformed}
                                                            : " is malformed: " + *call.fault + ".")};
}

std::uint64_t identity_of(std::uint64_t first, std::uint64_t second, std::uint64_t third) {
  const std::array words{first, second, third};
  std::array<char, sizeof words> bytes{};
  std::memcpy(bytes.data(), words.data(), sizeof words);
  return hash_bytes(0, {bytes.data(), bytes.size()});
}

/// `writes` are those of the last call that has succeeded.
std::uint64_t digest_of_call(const machine_answer& answer, const store_batch& writes) {
  auto digest = hash_in_lanes(static_cast<std::uint64_t>(answer.code), answer.body);
  if (answer.code == errc::ok)
    for (const auto& op : writes.ops())
      digest = hash_in_lanes(hash_bytes(digest, op.key), op.value);
  return digest;
}

/// A node's command needs no scope in a shard. `command` is null for a letter.
command_view lone_command_for(const command_effects::cause& why, const command_view* command,
                              std::string& body) {
  auto alone =
      command != nullptr ? *command : command_view{.id = {}, .key = {}, .body = {}, .time_ms = why.time_ms};
  if (command != nullptr) {
    body = to_service(actor_service, command->body).view();
  } else {
    effect_wire::Request request;
    *request.mutable_probe() = *why.letter;
    body = encode_effects_request(request).view();
  }
  alone.kind = command_kind::node;
  alone.body = body;
  return alone;
}

/// Whether the letter's sender learns that its handler has failed in another way than by a `rejection`.
bool returns_failure(const effect_wire::Letter& letter, std::uint32_t level) {
  return letter.has_sender() &&
         (level < schema_level || letter.returns_failure() || letter.ask().has_ticket());
}

/// Returns the response to a worker that may mean another shard by this one's number.
std::optional<machine_answer> check_consumed_shards(const effect_wire::Request::Consume& request,
                                                    const effect_wire::Head& head, std::uint32_t shards) {
  if (request.shards() == shards || (request.shards() == 0 && !head.has_lineage()))
    return std::nullopt;
  if (!request.has_shards())
    return machine_answer{errc::precondition_failed,
                          "The keyspace has been split into " + std::to_string(shards) +
                              " shards, and this worker does not state their number; upgrade the worker."};
  effect_wire::Grant grant;
  grant.set_shards(shards);
  grant.set_other_shards(true);
  return machine_answer{errc::ok, grant.SerializeAsString()};
}

}  // namespace

machine_answer run_handler(const message_handler& handler, const handler_call& call) {
  const detail::encoding_scope of_level{{.keeps_order = level_of(call) >= schema_level}};
  execution_scope::enter_handler(call.actor, handler.name);
  auto answer = call_handler(handler, call);
  execution_scope::leave_handler();
  return answer;
}

machine_answer malformed_envelope() {
  return {errc::invalid_command, "The request for an actor is malformed, or a name or its key is too long."};
}

// --- handlers ------------------------------------------------------------------------------------

machine_answer actor_batch::execute(const command_view& command) {
  if (state_.level() >= actor_effects_level && command.body.starts_with(effects_request_tag))
    return execute_request(command);
  if (command.kind == command_kind::node && command.body.starts_with(lease_request_tag) &&
      state_.level() >= pools_level)
    return execute_lease_request(command.body, state_);
  const auto envelope = parse_envelope(command.body);
  if (!envelope || state_.level() < level_of_envelope(command.body))
    return malformed_envelope();
  const auto& type = look_up(*envelope);
  if (type.enabled < (envelope->key ? actor_features::keyed : actor_features::unkeyed))
    return unknown_command(*envelope, type);
  if (!type.is_workflow && (envelope->signal_id || !envelope->start_name.empty()))
    return {errc::invalid_command,
            "The actor " + quoted(envelope->actor) + " is no workflow, so it has no runs to start or await."};
  const auto last_event = envelope->awaits_event ? read_effects_head(state_).event_last() : 0;
  const auto identity = identity_of(index_.value, command.id.session.value, command.id.number.value);
  // All events of a run follow from its start.
  const auto is_start = type.handler != nullptr && type.handler->starts_run;
  const auto wait = envelope->awaits_event && !is_start && state_.level() >= schema_level
                        ? at_.mixed_with(identity, command.time_ms + 2)
                        : 0;
  auto answer = invoke(type, *envelope,
                       {command.time_ms, identity, true, command.who, nullptr, &*envelope, wait, index_},
                       false, &command);
  if (envelope->awaits_event && answer.code == errc::ok)
    answer.body = encode_stream_position(last_event, at_.shard, wait);
  return answer;
}

machine_answer actor_batch::unknown_command(const actor_envelope& envelope, const command_type& type) const {
  const auto missing =
      "The actor " + quoted(envelope.actor) + " has no command " + quoted(envelope.message_name);
  // The text is replicated, so members of an earlier release must give the same.
  if (state_.level() < actor_effects_level)
    return {errc::invalid_command,
            missing + " in this cluster. A new command works once every member's program has it."};
  if (actor_features::version_of(state_, envelope.actor) == 0)
    return {errc::invalid_command, "This cluster has no actor " + quoted(envelope.actor) +
                                       ". Check the name, and that every member's program replicates it."};
  if (type.enabled == 0 &&
      actor_features::version_for_actors(state_, envelope.actor, envelope.message_name) != 0)
    return {errc::invalid_command, "The message " + quoted(envelope.message_name) +
                                       " is internal: only timers and other actors can send it."};
  return {errc::invalid_command,
          missing + (type.enabled == 0 ? "" : " with a key") +
              " in this cluster. Check that every member's program lists it in replicate<...>."};
}

actor_meter* actor_batch::meter_of(const replicated_actor* actor) const {
  return actor == nullptr ? nullptr : &meters_.of[static_cast<std::size_t>(actor - actors_.data())];
}

actor_batch::command_type actor_batch::describe(std::string_view actor, std::string_view message,
                                                std::uint32_t enabled) {
  const auto* own = find_actor(actors_, actor);
  if (own == nullptr)
    return {enabled};
  auto feature = actor_features::read(state_, actor);
  const auto may_be_elsewhere =
      feature.has_moved || (is_elsewhere(*own, at_.keyspace) && state_.level() >= actor_effects_level);
  const auto position = static_cast<std::size_t>(own - actors_.data());
  if (!at_.keyspace.empty() && state_.level() >= schema_level && feature.version != 0 &&
      feature.schema != schema_.hash_for(position)) {
    schema_.record_in_shard(position, state_);
    feature.schema = schema_.hash_for(position);
    actor_features::write(state_, actor, feature);
  }
  command_type type{enabled,
                    feature.version,
                    own->find(message),
                    own,
                    may_be_elsewhere,
                    meter_of(own),
                    feature.has_foreign_rows,
                    feature.is_prepared,
                    own->workflow != nullptr};
  if (type.handler != nullptr)
    type.calls = &type.meter->of(*own, *type.handler);
  return type;
}

const actor_batch::command_type& actor_batch::look_up(const actor_envelope& envelope) {
  const auto [entry, is_new] = types_.try_emplace({envelope.actor, envelope.message_name});
  // With a slash, the name could be that of an internal message's feature.
  if (is_new && !envelope.actor.contains('/') && !envelope.message_name.starts_with('/'))
    entry->second = describe(
        envelope.actor, envelope.message_name,
        actor_features::version_of(state_, actor_features::command(envelope.actor, envelope.message_name)));
  return entry->second;
}

machine_answer actor_batch::invoke(const command_type& type, const actor_envelope& envelope,
                                   const command_effects::cause& why, bool is_local,
                                   const command_view* command) {
  ENSURE(type.handler != nullptr, "the enabled command " + quoted(envelope.message_name) + " has no handler");
  // A letter that was addressed before a move, or to a class without a keyspace, has no other place to go.
  if (type.may_be_elsewhere && !is_local &&
      (why.is_client || (type.actor->keyspace && !actor_features::read(state_, envelope.actor).has_moved)))
    if (auto refusal = check_placement(*type.actor, at_, state_, state_.level()))
      return std::move(*refusal);
  if (type.is_workflow && state_.level() >= task_queues_level && is_for_queue(envelope)) {
    auto answer = execute_queue_message(envelope, why, state_, at_);
    work_.bytes += envelope.message.size();
    static_cast<void>(timer_.lap());
    return answer;
  }
  if (guard_ == nullptr)
    return run_and_commit(type, envelope, why, is_local);
  const guarded_call call{envelope.actor, type.handler->name, envelope.key.value_or(""),
                          why.identity,   why.is_client,      type.is_workflow};
  const auto alone = [&why, command](std::string& body) { return lone_command_for(why, command, body); };
  if (auto refusal = guard_->enter(call, alone))
    return {errc::invalid_command, std::move(*refusal)};
  try {
    auto answer = run_and_commit(type, envelope, why, is_local);
    guard_->leave(call, digest_of_call(answer, writes_));
    return answer;
  } catch (const std::bad_alloc&) {
    throw;  // it ends the node, and counts as a crash of this call
  } catch (...) {
    guard_->leave(call, 0);
    throw;
  }
}

machine_answer actor_batch::run_and_commit(const command_type& type, const actor_envelope& envelope,
                                           const command_effects::cause& why, bool is_local) {
  command_effects effects{pending_, at_, why};
  machine_answer answer;
  try {
    handler_call call{envelope.actor, envelope.key,       envelope.message, pending_,
                      &pending_,      type.actor_version, &effects,         is_local};
    std::string fault;
    call.definition = type.actor;
    call.is_in_keyspace = !at_.keyspace.empty();
    if (why.is_client && state_.level() >= schema_level)
      call.fault = &fault;
    if (type.has_foreign_rows)
      call.is_foreign = foreign_row_test(at_.shard, at_.shards, state_);
    answer = run_handler(*type.handler, call);
    if (answer.code == errc::ok)
      effects.save(answer.body);
  } catch (...) {
    const auto took = timer_.lap();
    type.meter->count_exception(why.identity, *type.calls, took);
    if (effects.has_notes())
      take_notes(effects, type, envelope, why.identity, "exception", took);
    throw;
  }
  if (auto refusal = answer.code == errc::ok ? commit(type) : status{})
    answer = {refusal->code, std::move(refusal->message)};
  auto warning = effects.take_log_line();
  const auto has_thrown = !warning.empty();
  if (answer.code == errc::ok) {
    if (!why.is_client)
      answer.shown = std::move(warning);
  } else {
    pending_.undo();
    type.meter->rejections.fetch_add(1, std::memory_order_relaxed);
  }
  const auto took = timer_.lap();
  type.meter->commands.add(took);
  type.calls->count_response(answer.code, took);
  if (why.is_client)
    client_time_ += took;
  if (effects.has_notes())
    take_notes(effects, type, envelope, why.identity,
               answer.code != errc::ok ? to_string(answer.code)
               : has_thrown            ? "exception"
                                       : "",
               took);
  return answer;
}

void actor_batch::take_notes(command_effects& effects, const command_type& type,
                             const actor_envelope& envelope, std::uint64_t identity, std::string_view error,
                             duration took) {
  auto notes = effects.take_notes();
  notes.identity = identity;
  for (auto& span : notes.spans)
    span = {std::move(span.cause),
            std::move(span.own),
            type.is_workflow ? "workflow" : "actor",
            std::string{envelope.actor},
            type.handler->name,
            error,
            took,
            timer_.last()};
  batch_notes::add(*meters_.outlet, std::move(notes));
}

status actor_batch::commit(const command_type& type) {
  writes_.clear();
  pending_.keep(writes_);
  if (auto refusal = type.is_prepared ? check_prepared_writes(state_, writes_) : status{}) {
    awaits_split_ = true;
    return refusal;
  }
  work_.rows += writes_.ops().size();
  for (const auto& op : writes_.ops()) {
    work_.bytes += op.value.size();
    if (op.what == store_batch::op::kind::put)
      state_.put(op.key, op.value);
    else if (op.what == store_batch::op::kind::erase)
      state_.erase(op.key);
    else
      state_.erase_range(op.key, op.value);
  }
  return {};
}

// --- timers and messages -------------------------------------------------------------------------

machine_answer actor_batch::execute_request(const command_view& command) {
  const auto parsed = parse_effects_request(command.body);
  if (!parsed || (command.kind != command_kind::node && !parsed->has_consume() && !parsed->has_repair()))
    return malformed_envelope();
  const auto& request = *parsed;
  if (request.has_probe() && (guard_ == nullptr || !guard_->is_probe()))
    return malformed_envelope();
  if (request.has_probe())
    static_cast<void>(run_letter(request.probe(), command.time_ms));
  else if (request.has_ack())
    acknowledge(request);
  else if (request.has_secret() && state_.level() >= schema_level)
    keep_group_secret(state_, request.secret());
  else if (request.has_time_zone() && state_.level() >= schema_level)
    keep_time_zone(state_, request.time_zone());
  else if (schema_wire::Schema offered; request.has_schema() && state_.level() >= schema_level)
    return {offered.ParseFromString(request.schema()) && is_well_formed(offered) &&
                    record_schema(state_, offered)
                ? errc::ok
                : errc::precondition_failed,
            {}};
  else if (command.time_ms == 0)
    return {errc::overloaded, "The command has no time."};
  else if (request.has_consume())
    return consume(request.consume(), command.time_ms);
  else if (request.repair().action() == effect_wire::Repair::CORRECT && state_.level() >= entity_admin_level)
    return correct_entity(request.repair(), state_, at_, find_actor(actors_, request.repair().of().actor()));
  else if (request.repair().action() > effect_wire::Repair::CONNECT && state_.level() >= schema_level)
    return change_actor(request.repair(), command.time_ms);
  else if (request.has_repair())
    return {errc::ok, repair(request.repair(), command.time_ms).SerializeAsString()};
  else
    return run_letters(request, command.time_ms);
  return {};
}

machine_answer actor_batch::run_letters(const effect_wire::Request& request, std::uint64_t time_ms) {
  const auto is_paced = request.has_pace() && state_.level() >= actor_lifecycle_level;
  pace_ = handler_pace{is_paced ? &request.pace() : nullptr};
  work_ = {};
  const auto receipt = request.has_deliver() ? deliver(request.deliver(), time_ms) : effect_wire::Receipt{};
  const auto is_unfinished = request.has_deliver() ? has_done_enough() : tick(request.node(), time_ms);
  effect_wire::TurnReport report;
  if (is_paced) {
    *report.mutable_pace() = pace_.next(is_unfinished ? std::exchange(client_time_, {}) : duration{});
    report.mutable_pace()->set_unfinished(is_unfinished);
  }
  for (const auto& line : std::exchange(failures_, {}))
    report.add_failures(line);
  return {errc::ok, receipt.SerializeAsString(), report.SerializeAsString()};
}

bool actor_batch::has_done_enough() const {
  return work_.has_used_allowance || work_.rows >= tick_rows_max || work_.bytes >= tick_bytes_max;
}

bool actor_batch::tick(std::uint32_t node, std::uint64_t time_ms) {
  const auto before = read_effects_head(state_);
  if (before.paused() || before.awaits_split())
    return false;
  if (is_upgrading_workflows(before))
    continue_workflow_upgrade(state_, at_, time_ms, node);
  auto is_unfinished = false;
  for (const auto of_timers : {true, false}) {
    work_ = {};
    std::size_t count = 0;
    for (; count < tick_letters_max && !has_done_enough(); ++count) {
      effect_tables tables{state_};
      tables.advance_time(time_ms);
      // A timer that sets itself without a delay runs once per Tick.
      const auto letter = of_timers ? tables.take_due_timer(before.timer_next()) : tables.take_local_letter();
      if (!letter)
        break;
      tables.head().set_ticks(tables.head().ticks() + 1);
      tables.head().set_ticker(node);
      tables.save();
      work_.bytes += letter->body().size();
      // The shard that has its key has inherited it too.
      if (is_foreign_letter(tables.head(),
                            of_timers ? effect_wire::Selection::TIMERS : effect_wire::Selection::INBOX,
                            letter->number(), letter->to()))
        continue;
      if (auto* meter = meter_of(find_actor(actors_, letter->to().actor())); meter != nullptr && of_timers)
        meter->timer_lateness.add(std::chrono::milliseconds{tables.head().now_ms() - letter->time_ms()});
      if (!run_letter(*letter, time_ms)) {
        tables.put_back(*letter, of_timers);
        tables.head().set_awaits_split(true);
        tables.save();
        return false;
      }
    }
    is_unfinished = is_unfinished || count == tick_letters_max || has_done_enough();
  }
  return is_unfinished;
}

effect_wire::Receipt actor_batch::deliver(const effect_wire::Request::Deliver& request,
                                          std::uint64_t time_ms) {
  effect_wire::Receipt receipt;
  receipt.set_shards(at_.shards);
  if (request.shards() != at_.shards || request.letters().empty())
    return receipt;
  if (const auto head = read_effects_head(state_); head.paused() || has_inherited_inbox(head))
    return receipt;
  receipt.set_source(request.letters().rbegin()->source());
  for (const auto& letter : request.letters()) {
    if (work_.has_used_allowance)
      break;
    auto mark = effect_rows::key(effect_rows::mark, letter.source());
    if (letter.number() >= effect_rows::number_in(state_.get(mark).value_or(""))) {
      // During an upgrade, the source may have enabled the command earlier than this group.
      const auto needed =
          letter.to().has_key() && !letter.returned() ? actor_features::keyed : actor_features::unkeyed;
      const auto is_enabled =
          letter.type() == parcel_type
              ? state_.level() >= schema_level && actor_features::version_of(state_, letter.to().actor()) != 0
              : actor_features::version_for_actors(state_, letter.to().actor(), letter.type()) >= needed;
      if (has_done_enough() || !at_.holds(letter.to()) || !is_enabled ||
          (letter.has_ask() && state_.level() < workflows_level))
        break;
      if (!run_letter(letter, time_ms))
        break;
      state_.put(std::move(mark), ordered_key(letter.number() + 1));
    } else {
      work_.has_used_allowance = !pace_.add(letter, std::nullopt);
    }
    receipt.set_last(letter.number());
  }
  return receipt;
}

machine_answer actor_batch::consume(const effect_wire::Request::Consume& request, std::uint64_t time_ms) {
  if (!actor_features::is_actor(request.actor()) || actor_features::version_of(state_, request.actor()) == 0)
    return {errc::precondition_failed, "This cluster has no actor " +
                                           quoted(request.actor().substr(0, limits::actor_name_bytes_max)) +
                                           "."};
  if (request.name().empty() || request.name().size() > consumer_name_bytes_max)
    return {errc::precondition_failed, "A consumer's name must have 1 to 255 bytes."};
  const auto* actor = find_actor(actors_, request.actor());
  const auto is_for_tasks = actor != nullptr && actor->workflow != nullptr && !request.remove() &&
                            takes_only_tasks(request.types());
  if (is_for_tasks && state_.level() >= task_queues_level)
    return refuse_task_consumer(request);
  effect_tables tables{state_};
  if (state_.level() >= shard_split_level)
    if (auto refusal = check_consumed_shards(request, tables.head(), at_.shards))
      return std::move(*refusal);
  tables.advance_time(time_ms);
  event_table events{state_, tables.head()};
  auto result = events.consume(request);
  if (const auto* failed = std::get_if<failure>(&result))
    return {failed->code, failed->message};
  for (const auto& letter : events.set_aside()) {
    if (!letter.has_ask()) {
      tables.add_dead_letter(letter);
      continue;
    }
    // A task counts as one failed attempt of its step instead.
    effect_wire::Letter failed;
    *failed.mutable_to() = letter.to();
    failed.mutable_to()->set_keyspace(at_.keyspace);
    failed.set_returned(true);
    set_answer(failed, letter.ask().ticket(), make_outcome(effect_wire::Outcome::FAILED, letter.reason()));
    post_letter(tables, at_, std::move(failed), index_.value);
  }
  tables.save();
  auto& grant = std::get<effect_wire::Grant>(result);
  if (is_for_tasks && !request.knows_queues() && grant.epoch() != 0)
    meters_.outdated.note(request.actor(), request.name(), time_ms);
  grant.set_shards(at_.shards);
  return {errc::ok, grant.SerializeAsString()};
}

effect_wire::Repaired actor_batch::repair(const effect_wire::Repair& request, std::uint64_t time_ms) {
  effect_tables tables{state_};
  if (request.action() == effect_wire::Repair::RETRY)
    ensure_letter_source(tables, at_, index_.value);
  auto result = repair_effects(state_, tables, request, time_ms);
  if (result.count() > 0)
    tables.save();
  return result;
}

machine_answer actor_batch::change_actor(const effect_wire::Repair& request, std::uint64_t time_ms) {
  using effect_wire::Repair;
  types_.clear();
  const auto action = request.action();
  const auto is_in_group_0 = at_.keyspace.empty();
  if (action == Repair::MOVE && is_in_group_0 && !request.name().empty())
    return move_actor(request, state_, time_ms, index_.value);
  if (action == Repair::OPEN && !is_in_group_0)
    return open_moved_actor(request, state_, at_);
  if (action == Repair::ERASE_KEYS)
    return erase_keys(request, state_, at_, time_ms, index_);
  effect_wire::Repaired result;
  if (action == Repair::SWEEP || action == Repair::PURGE) {
    result.set_purge(continue_erasures(request, state_, time_ms, index_));
    result.set_is_known(true);
    return {errc::ok, result.SerializeAsString()};
  }
  if (schema_wire::Schema given; action == Repair::REPLACE_SCHEMA && is_in_group_0 &&
                                 given.ParseFromString(request.row()) && is_well_formed(given))
    result.set_count(replace_schema(state_, given));
  else if (action == Repair::FORGET_TYPE)
    result.set_count(type_record::forget(state_, request.of().actor(), request.name()));
  else
    return malformed_envelope();
  return {errc::ok, result.SerializeAsString()};
}

void actor_batch::acknowledge(const effect_wire::Request& request) {
  effect_tables tables{state_};
  const auto& numbers = request.ack().numbers();
  if (!tables.acknowledge({numbers.data(), static_cast<std::size_t>(numbers.size())}))
    return;
  tables.head().set_acks(tables.head().acks() + 1);
  tables.head().set_courier(request.node());
  tables.save();
}

machine_answer actor_batch::try_letter(const effect_wire::Letter& letter, const command_effects::cause& why) {
  const auto& to = letter.to();
  const actor_envelope envelope{to.actor(), letter.type(),
                                to.has_key() ? std::optional<std::string_view>{to.key()} : std::nullopt,
                                letter.body()};
  if (letter.type() == parcel_type) {
    types_.clear();
    return unpack_parcel(letter, state_, at_, why.time_ms);
  }
  const auto type = describe(to.actor(), letter.type(), actor_features::keyed);
  if (type.may_be_elsewhere && at_.keyspace.empty() && actor_features::read(state_, to.actor()).has_moved) {
    forward_letter(letter, state_, why.time_ms, why.identity);
    return {};
  }
  if (letter.ask().reports_late() && type.handler != nullptr && type.handler->is_query) {
    auto harmless = letter;
    harmless.mutable_ask()->clear_reports_late();
    auto same = why;
    same.letter = &harmless;
    return try_letter(harmless, same);
  }
  try {
    auto answer = invoke(type, envelope, why, letter.has_timer() || letter.returned(), nullptr);
    if (answer.code == errc::invalid_command)
      note_failure(letter, answer.body);
    return answer;
  } catch (const std::bad_alloc&) {
    throw;
  } catch (const invariant_broken&) {
    throw;
  } catch (const storage_failure&) {
    throw;
  } catch (const std::exception& e) {
    note_failure(letter, e.what());
  } catch (...) {
    note_failure(letter, "its handler threw an object that is not a std::exception");
  }
  execution_scope::leave_handler();
  pending_.undo();
  // Builds may word an exception differently, so its text must not enter the state.
  return {errc::invalid_command, std::string{failure_texts::thrown}};
}

void actor_batch::note_failure(const effect_wire::Letter& letter, std::string_view why) {
  if (failures_.size() < noted_failures_max)
    failures_.insert(
        (letter.has_timer() ? "a timer with the message " : "the message ") + quoted(letter.type()) +
        " for the actor " + quoted(letter.to().actor()) + " failed, and " +
        (returns_failure(letter, state_.level()) ? "returns to its sender: " : "is now a dead letter: ") +
        printable(why.substr(0, rejection_bytes_max / 2)) + " (" +
        describe_entity(letter.to().actor(),
                        letter.to().has_key() ? std::optional<std::string_view>{letter.to().key()}
                                              : std::nullopt,
                        letter.trace()) +
        ")");
}

bool actor_batch::run_letter(const effect_wire::Letter& letter, std::uint64_t time_ms) {
  const auto identity = identity_of(index_.value, letter.source(), letter.number());
  lap_timer handler_time{meters_.clock};
  awaits_split_ = false;
  const auto is_late = letter.ask().deadline_ms() != 0 && letter.ask().deadline_ms() <= time_ms;
  auto answer =
      is_late ? machine_answer{errc::overloaded, {}}
              : try_letter(letter, {time_ms, identity, false, {}, &letter, nullptr, letter.wait(), index_});
  work_.has_used_allowance = !pace_.add(letter, handler_time.lap());
  if (awaits_split_) {
    failures_.insert(
        "the message " + quoted(letter.type()) + " for the actor " + quoted(letter.to().actor()) +
        " and those behind it wait for the end of the split, because its handler writes a map or "
        "value that no rule can divide");
    return false;
  }
  if (answer.code == errc::ok) {
    if (!answer.shown.empty() && failures_.size() < noted_failures_max)
      failures_.insert(printable(answer.shown.substr(0, rejection_bytes_max)));
    return true;
  }
  effect_tables tables{state_};
  tables.advance_time(time_ms);
  const auto kind = is_late                                    ? effect_wire::Outcome::TIMED_OUT
                    : answer.code == errc::precondition_failed ? effect_wire::Outcome::REJECTED
                                                               : effect_wire::Outcome::FAILED;
  if (kind == effect_wire::Outcome::FAILED ? returns_failure(letter, state_.level()) : letter.has_sender()) {
    post_letter(tables, at_, letter_with_outcome(letter, at_, state_.level(), kind, answer.body), identity);
  } else {
    auto failed = letter;
    failed.set_reason(std::move(answer.body));
    tables.add_dead_letter(failed);
  }
  tables.save();
  return true;
}

}  // namespace quorate
