// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/host/queue_host.hpp"

#include "actors/wording.hpp"
#include "runtime/framework/effects/event_table.hpp"
#include "runtime/framework/host/actor_placement.hpp"
#include "runtime/framework/queues/queue_status.hpp"
#include "runtime/framework/queues/task_queue.hpp"
#include "runtime/framework/replicated/event_types.hpp"
#include "runtime/shards/shard_scope.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr std::string_view queue_timer = "queue";

machine_answer malformed_queue_message() {
  return {errc::invalid_command,
          "The request for a task queue is malformed, or the queue's name does not have 1 to 255 bytes."};
}

/// The name of a message decides who may send it.
bool has_its_carrier(const queue_wire::Message& message, std::string_view name) {
  if (message.has_offer() || message.has_done() || message.has_timer())
    return name == workflow_messages::wake;
  return (message.has_claim() && name == workflow_messages::task_done) ||
         (message.has_configure() && name == workflow_messages::terminate);
}

/// No limit of the outbox or of the events holds these up, because they make room.
void carry_out_queue_effects(const queue_effects& effects, const effect_wire::Address& queue,
                             std::string_view name, machine_state& rows, effect_tables& tables,
                             const group_location& at, std::uint64_t seed) {
  for (const auto& [run, message] : effects.letters) {
    auto letter = queue_letter(queue, message);
    letter.mutable_to()->set_key(run);
    post_letter(tables, at, std::move(letter), seed);
  }
  for (event_table events{rows, tables.head()}; const auto& worker : effects.woken) {
    effect_wire::Event wake;
    *wake.mutable_from() = queue;
    wake.mutable_from()->set_key(worker_key(name, worker));
    wake.set_type(std::string{worker_wake_type});
    static_cast<void>(events.make_room());
    events.append(std::move(wake));
  }
  if (effects.timer_ms == 0U) {
    tables.cancel(queue, queue_timer);
  } else if (effects.timer_ms) {
    queue_wire::Message due;
    due.set_timer(true);
    auto timer = queue_letter(queue, due);
    timer.set_timer(std::string{queue_timer});
    timer.set_time_ms(*effects.timer_ms);
    tables.schedule(std::move(timer));
  }
}

}  // namespace

bool is_for_queue(const actor_envelope& envelope) {
  return is_queue_message(envelope.message) &&
         (envelope.key ? is_queue_key(*envelope.key) : envelope.message_name == workflow_messages::list);
}

machine_answer execute_queue_message(const actor_envelope& envelope, const command_effects::cause& why,
                                     machine_state& rows, const group_location& at) {
  const auto name = queue_name_in(envelope.key.value_or(""));
  auto message = parse_queue_message(envelope.message);
  if (!name || !message || !has_its_carrier(*message, envelope.message_name))
    return malformed_queue_message();
  if (why.time_ms == 0)
    return {errc::overloaded, "The command has no time and was not executed; send it again."};
  effect_tables tables{rows};
  const auto now_ms = tables.advance_time(why.time_ms);
  task_queue queue{rows, envelope.actor, *name, now_ms, tables.head().paused()};
  machine_answer answer;
  if (message->has_offer()) {
    const auto shard = shard_of(qualified_key(message->offer().event().from()), at.shards);
    queue.offer(std::move(*message->mutable_offer()), shard);
  } else if (message->has_done()) {
    queue.done(message->done());
  } else if (message->has_timer()) {
    queue.run_timer();
  } else if (message->has_claim()) {
    auto grant = queue.claim(message->claim());
    if (!grant)
      return {grant.error().code, std::move(grant.error().message)};
    grant->set_event_last(tables.head().event_last());
    grant->set_shard(at.shard);
    answer.shown = grant->SerializeAsString();
  } else if (auto refusal = queue.configure(message->configure())) {
    return {refusal->code, std::move(refusal->message)};
  }
  effect_wire::Address address;
  address.set_actor(std::string{envelope.actor});
  address.set_key(queue_key(*name));
  address.set_keyspace(at.keyspace);
  carry_out_queue_effects(queue.finish(), address, *name, rows, tables, at, why.identity);
  tables.head().set_keyspace(at.keyspace);
  tables.save();
  if (message->has_configure()) {
    const queue_source source{rows, envelope.actor, now_ms};
    queue_wire::Details details;
    *details.mutable_summary() = summarize_queue(source, *name);
    details.mutable_summary()->clear_oldest_key();  // an erasure of that key would not find this response
    if (message->configure().has_group())
      *details.add_groups() = describe_group(source, *name, message->configure().group());
    answer.body = details.SerializeAsString();
  }
  return answer;
}

machine_answer answer_queue_query(const actor_envelope& envelope, const handler_call& call) {
  const auto message = parse_queue_message(envelope.message).value_or(queue_wire::Message{});
  const queue_source source{call.rows, call.actor, static_cast<std::uint64_t>(effects_of(call).now_ms()),
                            call.is_foreign};
  if (message.has_list() && !envelope.key)
    return {errc::ok, list_queues(source, message.list()).SerializeAsString()};
  // The grants were checked for this name.
  const auto name = envelope.message_name == workflow_messages::show
                        ? queue_name_in(envelope.key.value_or(""))
                        : std::nullopt;
  if (name && message.has_show())
    return {errc::ok, show_queue(source, *name, message.show()).SerializeAsString()};
  if (!name || !message.has_wait())
    return malformed_queue_message();
  // A group learns its level with its first command. Until then, a claim is due and finds out.
  const auto head = read_effects_head(call.rows);
  if (head.now_ms() != 0 && level_for_queries(call.rows) < task_queues_level)
    return {errc::not_spoken, "Task queues need feature level 10; upgrade all nodes and raise the level."};
  queue_wire::WaitState state;
  state.set_is_due(is_claim_due(source, *name, message.wait()));
  state.set_event_last(head.event_last());
  return {errc::ok, state.SerializeAsString()};
}

bool takes_only_tasks(const google::protobuf::RepeatedPtrField<std::string>& types) {
  return !types.empty() && std::ranges::all_of(types, is_only_task_type);
}

machine_answer refuse_task_consumer(const effect_wire::Request::Consume& request) {
  return {errc::precondition_failed,
          "The consumer " + quoted(request.name()) + " would get no tasks, because those of " +
              quoted(request.actor()) + " now wait in " + std::string{retired_consumer_text} +
              ". Upgrade its workers, or have them claim their tasks; see CHANGELOG.md."};
}

}  // namespace quorate
