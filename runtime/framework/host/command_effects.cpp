// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/host/command_effects.hpp"

#include "actors/hash.hpp"
#include "actors/limits.hpp"
#include "actors/utf8_prefix.hpp"
#include "actors/wording.hpp"
#include "runtime/framework/effects/erasure_table.hpp"
#include "runtime/framework/effects/event_table.hpp"
#include "runtime/framework/effects/group_secret.hpp"
#include "runtime/framework/effects/singleton_leases.hpp"
#include "runtime/framework/effects/workflow_requests.hpp"
#include "runtime/framework/host/key_erasure.hpp"
#include "runtime/framework/queues/queue_requests.hpp"
#include "runtime/framework/replicated/actor_features.hpp"
#include "runtime/framework/replicated/pool_interface.hpp"
#include "runtime/framework/replicated/trace_link.hpp"
#include "runtime/framework/schema/stored_type.hpp"
#include "runtime/shards/shard_scope.hpp"

namespace quorate {

namespace {

/// `name` is that of an authenticated principal, or empty.
caller_info client_named(std::string_view name) {
  using kind = caller_info::kind;
  const auto own = name.substr(name.find('/') + 1);
  if (name.starts_with(user_prefix))
    return {kind::user, std::string{own}};
  if (name.starts_with(pool_prefix))
    return {kind::pool, std::string{own.substr(0, own.find('/'))}};
  return name.starts_with(node_prefix) ? caller_info{kind::node, std::string{own}} : caller_info{};
}

std::string handler_log_line(const handler_call& by, std::string_view link, std::string_view text) {
  return describe_entity(by.actor, by.key, link) + ": " +
         printable(utf8_prefix(text, limits::log_line_bytes_max));
}

/// Returns a letter from the target of `question` to its sender, without its type and body.
effect_wire::Letter letter_back(const effect_wire::Letter& question, const group_location& at,
                                std::uint32_t level) {
  ENSURE(question.has_sender(), "a letter without a sender cannot return");
  auto back = question;
  back.clear_sender();
  back.clear_ask();
  back.clear_returns_failure();
  *back.mutable_to() = question.sender();
  if (question.within_keyspace())
    back.mutable_to()->set_keyspace(at.keyspace);
  back.set_returned(true);
  if (level >= workflows_level)
    *back.mutable_from() = question.to();
  return back;
}

}  // namespace

bool group_location::holds(const effect_wire::Address& address) const {
  return address.keyspace() == keyspace && shard_of(qualified_key(address), shards) == shard;
}

std::uint64_t group_location::mixed_with(std::uint64_t first, std::uint64_t second) const {
  auto bytes = keyspace;
  put_little(bytes, shard, first, second);
  return std::max<std::uint64_t>(hash_bytes(0, bytes), 1);
}

void ensure_letter_source(effect_tables& tables, const group_location& from, std::uint64_t seed) {
  if (auto& head = tables.head(); head.source() == 0)
    head.set_source(from.mixed_with(head.now_ms(), seed));
}

void post_letter(effect_tables& tables, const group_location& from, effect_wire::Letter letter,
                 std::uint64_t seed) {
  ensure_letter_source(tables, from, seed);
  letter.set_within_keyspace(letter.to().keyspace() == from.keyspace);
  const auto is_local = from.holds(letter.to());
  tables.post(std::move(letter), is_local);
}

effect_wire::Outcome make_outcome(effect_wire::Outcome::Kind kind, std::string_view body) {
  effect_wire::Outcome outcome;
  outcome.set_kind(kind);
  outcome.set_body(std::string{body});
  return outcome;
}

void set_answer(effect_wire::Letter& letter, const effect_wire::Ticket& ticket,
                effect_wire::Outcome outcome) {
  effect_wire::Answer answer;
  *answer.mutable_ticket() = ticket;
  *answer.mutable_outcome() = std::move(outcome);
  letter.set_type(std::string{workflow_messages::answer});
  letter.set_body(answer.SerializeAsString());
}

effect_wire::Letter letter_with_outcome(const effect_wire::Letter& question, const group_location& at,
                                        std::uint32_t level, effect_wire::Outcome::Kind kind,
                                        std::string_view body) {
  auto back = letter_back(question, at, level);
  if (question.ask().has_ticket()) {
    auto outcome = make_outcome(kind, body);
    outcome.set_has_effect(kind == effect_wire::Outcome::OK && question.ask().reports_late());
    set_answer(back, question.ask().ticket(), std::move(outcome));
  } else {
    const auto is_bug = kind == effect_wire::Outcome::FAILED && question.returns_failure();
    back.set_type(kind == effect_wire::Outcome::OK ? reply_name(question.type())
                  : is_bug                         ? handler_failed_name(question.type())
                                                   : undelivered_name(question.type()));
    back.set_body(encode_returned({body, question.body()}));
  }
  return back;
}

void command_effects::save(std::string_view response) {
  if (const auto* question = cause_.letter; question != nullptr && question->has_ask() && !is_deferred_) {
    if (response.size() > limits::outcome_bytes_max)
      throw std::length_error{"its response has " + std::to_string(response.size()) +
                              " bytes, and the limit is " + std::to_string(limits::outcome_bytes_max)};
    auto back = letter_with_outcome(*question, at_, rows_.level(), effect_wire::Outcome::OK, response);
    if (!trace_.empty())
      back.set_trace(trace_);
    post_letter(tables(), at_, std::move(back), cause_.identity);
  }
  if (tables_)
    tables_->save();
}

std::string_view command_effects::trace_of_cause() const {
  if (cause_.letter != nullptr)
    return cause_.letter->trace();
  return cause_.envelope != nullptr ? cause_.envelope->trace : std::string_view{};
}

void command_effects::follow_trace(std::string_view link) {
  if (rows_.level() < envelope_options_level || !trace_link::continues(link))
    return;
  trace_ = trace_link::below(link, at_.mixed_with(cause_.identity, cause_.time_ms + 1));
  if (batch_notes::are_wanted() && trace_link::is_sampled(link))
    notes_.spans.push_back({std::string{link}, trace_, {}, {}, {}});
}

void command_effects::join_trace(std::string_view link) {
  if (trace_link::trace_id(link) != trace_link::trace_id(trace_))
    follow_trace(link);
}

void command_effects::log(const handler_call& by, std::string_view text) {
  if (batch_notes::are_wanted() && notes_.lines.size() < limits::log_lines_of_call_max)
    notes_.lines.push_back(handler_log_line(by, trace_, text));
}

void command_effects::require_level() {
  if (rows_.level() < actor_effects_level)
    throw effect_refused{errc::not_spoken,
                         "An actor's time, timers, messages and entities need feature level 6; "
                         "upgrade all nodes and raise the level."};
}

effect_tables& command_effects::tables() {
  if (tables_)
    return *tables_;
  require_level();
  // It was proposed just before the level was raised.
  if (cause_.time_ms == 0)
    throw effect_refused{errc::overloaded, "The command has no time and was not executed; send it again."};
  tables_.emplace(rows_).advance_time(cause_.time_ms);
  tables_->head().set_keyspace(at_.keyspace);
  events_before_ = tables_->head().event_last();
  return *tables_;
}

std::int64_t command_effects::now_ms() {
  return static_cast<std::int64_t>(tables().head().now_ms());
}

prng& command_effects::random() {
  require_level();
  if (random_)
    return *random_;
  if (rows_.level() < schema_level || !tables().head().has_secret())
    return random_.emplace(seed());
  std::string purpose = "message";
  put_little(purpose, seed());
  return random_.emplace(secret_generator(rows_, purpose));
}

effect_wire::Address command_effects::address_of(const handler_call& call) const {
  effect_wire::Address address;
  address.set_actor(std::string{call.actor});
  address.set_keyspace(at_.keyspace);
  if (call.key)
    address.set_key(std::string{*call.key});
  return address;
}

void command_effects::count_effect(std::size_t bytes) {
  bytes_ += bytes;
  if (++count_ > limits::handler_effects_max || bytes_ > limits::handler_effect_bytes_max)
    throw detail::misuse{
        "A handler may have 1,000 timers, messages and events, of 1 MiB in all; leave the rest to a timer."};
}

effect_wire::Letter command_effects::make_letter(effect_wire::Address to, outgoing_message message) {
  // Its target would never take it, and later letters would wait behind it.
  if (actor_features::version_for_actors(rows_, to.actor(), message.type) == 0)
    throw detail::misuse{
        "The actor " + quoted(to.actor()) + " has no command " + quoted(message.type) +
        " in this cluster. Check the actor's name, and that every member's program lists the message in "
        "replicate<...> or in the class's `internal`."};
  count_effect(message.body.size() + to.key().size());
  if (to.key().size() > limits::actor_key_bytes_max)
    throw detail::misuse{"The key of a message has " + std::to_string(to.key().size()) +
                         " bytes, and the limit is " + std::to_string(limits::actor_key_bytes_max) + "."};
  effect_wire::Letter letter;
  *letter.mutable_to() = std::move(to);
  letter.set_type(std::move(message.type));
  letter.set_body(std::move(message.body));
  if (!trace_.empty())
    letter.set_trace(trace_);
  letter.set_wait(wait_);
  return letter;
}

void command_effects::schedule(const handler_call& by, std::string_view name, std::int64_t due_ms,
                               outgoing_message message) {
  if (due_ms > now_ms() + std::chrono::milliseconds{limits::timer_delay_max}.count())
    throw detail::misuse{"A timer may be due in at most 10 years."};
  if (name.size() > limits::timer_name_bytes_max)
    throw detail::misuse{"A timer's name has " + std::to_string(name.size()) +
                         " bytes, and the limit is 255."};
  auto timer = make_letter(address_of(by), std::move(message));
  timer.set_timer(std::string{name});
  // A timer that keeps scheduling itself in the past must not starve the others.
  timer.set_time_ms(static_cast<std::uint64_t>(std::max(due_ms, now_ms())));
  tables().schedule(std::move(timer));
}

bool command_effects::cancel(const handler_call& by, std::string_view name) {
  return tables().cancel(address_of(by), name);
}

void command_effects::end_entity(const handler_call& by) {
  tables().cancel_all(address_of(by));
  if (rows_.level() >= erasure_level)
    erasure_table{rows_, tables().head(), cause_.index}.clear(address_of(by), events_before_);
}

void command_effects::erase_traces(const handler_call& by) {
  if (rows_.level() < erasure_level)
    return;
  erasure_table marks{rows_, tables().head(), cause_.index};
  const auto owner = address_of(by);
  marks.erase(owner);
  keep_signal_ids(by, owner, marks);
}

bool command_effects::is_erased_signal(const handler_call& by, std::string_view id) {
  return rows_.level() >= erasure_level &&
         erasure_table{rows_, tables().head(), cause_.index}.has_signal_id(address_of(by), id);
}

void command_effects::set_aside(const handler_call& by, effect_wire::Letter letter) {
  *letter.mutable_to() = address_of(by);
  letter.set_time_ms(tables().head().now_ms());
  tables().add_dead_letter(letter);
}

bool command_effects::has_second_instance(const outgoing_message& message, const handler_call& by) {
  if (at_.keyspace.empty())
    return false;
  const auto is_unbound = by.definition != nullptr && !by.definition->keyspace &&
                          !by.definition->is_in_every_keyspace &&
                          !actor_features::read(rows_, by.actor).has_moved;
  return is_unbound || std::ranges::contains(tables().head().unbound(), message.actor);
}

std::string command_effects::keyspace_for(const outgoing_message& message, const handler_call& by) {
  const auto sender = by.actor;
  // During an upgrade, only some programs may give an actor a keyspace.
  const auto is_bound = [&](std::string_view actor, std::string_view keyspace) {
    return actor_features::version_of(rows_, actor_features::placement(actor, keyspace)) != 0;
  };
  const auto is_current = rows_.level() >= actor_lifecycle_level;
  auto& head = tables().head();
  if (message.keyspace && is_bound(message.actor, *message.keyspace)) {
    // A sender that is bound to this keyspace is no copy, wherever its data came from.
    const auto stays = is_current && is_copy_of(head, *message.keyspace) && !is_bound(sender, at_.keyspace);
    return stays ? at_.keyspace : *message.keyspace;
  }
  if (rows_.level() >= schema_level && (message.is_in_every_keyspace || !has_second_instance(message, by)))
    return message.is_in_every_keyspace ? at_.keyspace : message.keyspace.value_or("");
  // Clients look for such an actor in group 0, so `quorate doctor` warns of it.
  if (is_current && !at_.keyspace.empty() && std::ranges::count(head.unbound(), message.actor) == 0 &&
      is_bound(sender, at_.keyspace))
    head.add_unbound(std::string{message.actor});
  return at_.keyspace;
}

void command_effects::require_room_in_outbox() {
  if (is_outbox_full(tables().head()) && !may_overflow_)
    throw effect_refused{errc::overloaded,
                         "The actors' outbox is full, so the command was not executed. quorate doctor shows "
                         "which messages wait."};
}

effect_wire::Letter command_effects::address(const handler_call& by, outgoing_message message) {
  require_room_in_outbox();
  effect_wire::Address to;
  to.set_actor(std::string{message.actor});
  to.set_keyspace(keyspace_for(message, by));
  // During an upgrade, only some programs may give the message a key.
  const auto enabled = actor_features::version_for_actors(rows_, message.actor, message.type);
  if (message.key && enabled >= actor_features::keyed)
    to.set_key(*message.key);
  else if (enabled != 0 && !to.keyspace().empty())
    throw detail::misuse{"The message " + quoted(message.type) + " for the keyspace " +
                         quoted(to.keyspace()) + " has no key; define key() for it in the class of " +
                         quoted(to.actor()) + "."};
  return make_letter(std::move(to), std::move(message));
}

void command_effects::set_sender(effect_wire::Letter& letter, const handler_call& by) {
  *letter.mutable_sender() = address_of(by);
  const auto name = handler_failed_name(letter.type());
  // Such a handler is rare, and the program knows of it without a read.
  letter.set_returns_failure(rows_.level() >= schema_level && by.definition != nullptr &&
                             by.definition->find(name) != nullptr &&
                             actor_features::version_for_actors(rows_, by.actor, name) != 0);
}

void command_effects::send(const handler_call& by, outgoing_message message) {
  auto letter = address(by, std::move(message));
  if ((by.key || at_.keyspace.empty()) &&
      actor_features::version_for_actors(rows_, by.actor, undelivered_name(letter.type())) != 0)
    set_sender(letter, by);
  else if (rows_.level() >= workflows_level)
    *letter.mutable_from() = address_of(by);
  post_letter(tables(), at_, std::move(letter), cause_.identity);
}

void command_effects::require_workflows() const {
  if (rows_.level() < workflows_level)
    throw effect_refused{
        errc::not_spoken,
        "Questions and workflows need feature level 8; upgrade all nodes and raise the level."};
}

void command_effects::ask(const handler_call& by, const outgoing_message& question) {
  require_workflows();
  for (const auto& returned : {reply_name(question.type), undelivered_name(question.type)})
    if (actor_features::version_for_actors(rows_, by.actor, returned) == 0)
      throw detail::misuse{
          "The actor " + quoted(by.actor) + " has no handler for " + quoted(returned) +
          " in this cluster. Check that every member's program has it, and lists the question in "
          "QUORATE_MESSAGES."};
  ask(by, question, {});
}

void command_effects::ask(const handler_call& by, outgoing_message question, effect_wire::Ask how) {
  if (!by.key && !at_.keyspace.empty())
    throw detail::misuse{
        "In a keyspace, only a handler with a key can ask, because the reply goes to that key."};
  auto letter = address(by, std::move(question));
  set_sender(letter, by);
  *letter.mutable_ask() = std::move(how);
  post_letter(tables(), at_, std::move(letter), cause_.identity);
}

std::optional<effect_wire::Letter> command_effects::defer_answer() {
  if (cause_.letter == nullptr || !cause_.letter->ask().awaits_end())
    return std::nullopt;
  is_deferred_ = true;
  auto back = letter_back(*cause_.letter, at_, rows_.level());
  auto waiting = make_outcome(effect_wire::Outcome::OK, {});
  waiting.set_has_effect(cause_.letter->ask().reports_late());
  set_answer(back, cause_.letter->ask().ticket(), std::move(waiting));
  return back;
}

std::optional<effect_wire::Letter> command_effects::defer_response() {
  if (cause_.letter == nullptr || !cause_.letter->has_ask())
    return std::nullopt;
  is_deferred_ = true;
  auto question = *cause_.letter;
  // Only a reply to an actor repeats the question.
  if (question.ask().has_ticket())
    question.clear_body();
  return question;
}

void command_effects::answer(const effect_wire::Letter& question, const effect_wire::Outcome& outcome) {
  post(letter_with_outcome(question, at_, rows_.level(), outcome.kind(), outcome.body()));
}

void command_effects::require_admin(std::string_view what) const {
  if (is_restricted())
    throw effect_refused{errc::forbidden, std::string{what} + " needs the grant admin."};
}

void command_effects::post(effect_wire::Letter answer) {
  // This keyspace may have been restored under another name since the question came.
  if (answer.within_keyspace())
    answer.mutable_to()->set_keyspace(at_.keyspace);
  post_letter(tables(), at_, std::move(answer), cause_.identity);
}

void command_effects::undo() {
  tables_.reset();
  rows_.undo();
  reset_limits();
  wait_ = cause_.wait;
}

caller_info command_effects::caller() {
  const auto* letter = cause_.letter;
  if (letter == nullptr)
    return client_named(cause_.who.is_checked ? cause_.who.name : std::string_view{});
  if (letter->has_timer())
    return {caller_info::kind::timer, letter->timer()};
  const auto& from = letter->has_sender() ? letter->sender() : letter->from();
  return {caller_info::kind::actor, from.actor(), from.has_key() ? std::optional{from.key()} : std::nullopt};
}

void command_effects::publish(const handler_call& by, outgoing_message event) {
  publish(by, std::move(event), std::nullopt);
}

effect_wire::Event command_effects::make_event(const handler_call& by, outgoing_message event) {
  count_effect(event.body.size() + by.key.value_or("").size());
  if (event.event_type != nullptr && rows_.level() >= schema_level) {
    type_record type{rows_, by.actor, stored_place::event, event.type, event.event_type()};
    if (const auto* conflict = type.conflict())
      throw std::runtime_error{"readers would misread the event " + quoted(event.type) + " of the actor " +
                               quoted(by.actor) + ": " + *conflict +
                               ". If the recorded type is wrong, run quorate schema forget"};
    if (!type.is_recorded())
      type.record(rows_, by.actor, stored_place::event, event.type);
  }
  effect_wire::Event stored;
  *stored.mutable_from() = address_of(by);
  stored.set_type(std::move(event.type));
  stored.set_body(std::move(event.body));
  if (!trace_.empty())
    stored.set_trace(trace_);
  return stored;
}

effect_wire::Event command_effects::make_task(const handler_call& by, outgoing_message event,
                                              effect_wire::Task task) {
  auto made = make_event(by, std::move(event));
  require_room_in_outbox();
  made.set_time_ms(tables().head().now_ms());
  *made.mutable_task() = std::move(task);
  return made;
}

void command_effects::send_to_queue(const handler_call& by, std::string_view queue,
                                    const queue_wire::Message& message) {
  auto to = address_of(by);
  to.set_key(queue_key(queue));
  post_letter(tables(), at_, queue_letter(std::move(to), message), cause_.identity);
}

void command_effects::publish(const handler_call& by, outgoing_message event,
                              std::optional<effect_wire::Task> task) {
  auto stored = make_event(by, std::move(event));
  event_table events{rows_, tables().head()};
  if (!events.make_room() && !may_overflow_)
    throw effect_refused{errc::overloaded,
                         "A consumer of the actors' events is too far behind, so the command was not "
                         "executed. quorate doctor names the consumer."};
  stored.set_wait(wait_);
  if (task)
    *stored.mutable_task() = std::move(*task);
  events.append(std::move(stored));
}

void command_effects::check_fence_sender(std::string_view pool, std::string_view kind) const {
  if (!is_pool_name(pool))
    throw rejection{"A fence needs the name of a " + std::string{kind} + ", and " + quoted(pool) +
                    " cannot be one."};
  // A forged token would lock the instances out.
  if (cause_.who.is_checked && !is_instance_of(cause_.who, pool))
    throw rejection{"Only the " + std::string{kind} + " " + quoted(pool) + " may send this message."};
}

void command_effects::fence_key(const handler_call& by, std::string_view pool, std::string_view key,
                                std::uint64_t token) {
  if (rows_.level() < virtual_actors_level)
    throw effect_refused{errc::not_spoken,
                         "The fence of a key needs feature level 9; upgrade all nodes and raise the level."};
  check_fence_sender(pool, "virtual actor");
  if (key.size() > limits::virtual_key_bytes_max)
    throw rejection{"The key of a fence is limited to " + std::to_string(limits::virtual_key_bytes_max) +
                    " bytes."};
  if (const auto fence = raise_fence(rows_, pool, by.actor, by.key, token, key))
    throw rejection{"The token " + std::to_string(token) + " of the virtual actor " + quoted(pool) +
                    " is stale: a later instance of its key has used " + std::to_string(*fence) + "."};
}

void command_effects::fence(const handler_call& by, std::string_view singleton, std::uint64_t token) {
  if (rows_.level() < pools_level)
    throw effect_refused{errc::not_spoken,
                         "A fence needs feature level 8; upgrade all nodes and raise the level."};
  check_fence_sender(singleton, "singleton");
  if (const auto fence = raise_fence(rows_, singleton, by.actor, by.key, token))
    throw rejection{"The token " + std::to_string(token) + " of the singleton " + quoted(singleton) +
                    " is stale: a later instance has used " + std::to_string(*fence) + "."};
}

void query_effects::log(const handler_call& by, std::string_view text) {
  outlet_.write({.lines = {handler_log_line(by, {}, text)}});
}

caller_info query_effects::caller() {
  return client_named(rows_.get(effect_rows::query_caller).value_or("u").substr(1));
}

std::int64_t query_effects::now_ms() {
  const auto estimate = effect_rows::number_in(rows_.get(effect_rows::query_time).value_or(""));
  return static_cast<std::int64_t>(std::max(estimate, read_effects_head(rows_).now_ms()));
}

}  // namespace quorate
