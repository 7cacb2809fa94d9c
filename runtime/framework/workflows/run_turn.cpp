// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/workflows/run_turn.hpp"

#include "actors/limits.hpp"
#include "actors/wording.hpp"
#include "runtime/framework/replicated/actor_features.hpp"
#include "runtime/framework/workflows/run_journal.hpp"
#include "runtime/framework/workflows/run_tasks.hpp"

#include <algorithm>

namespace quorate {

namespace {

using effect_wire::Outcome;

workflow_wire::Caller stored_caller(command_effects& effects) {
  const auto caller = effects.caller();
  workflow_wire::Caller stored;
  stored.set_wait(effects.wait());
  stored.set_kind(static_cast<std::uint32_t>(caller.what));
  if (!caller.name.empty())
    stored.set_name(caller.name);
  if (caller.key)
    stored.set_key(*caller.key);
  return stored;
}

/// Whether the run that has asked again no longer waits for its earlier call.
bool replaces(const effect_wire::Letter& waiter, const effect_wire::Letter& earlier) {
  if (waiter.to().SerializeAsString() != earlier.to().SerializeAsString())
    return false;
  const auto now = effect_rows::parse<effect_wire::Answer>(waiter.body()).ticket();
  const auto then = effect_rows::parse<effect_wire::Answer>(earlier.body()).ticket();
  return now.run() != then.run() || now.step() != then.step() || now.item() == then.item();
}

}  // namespace

run_turn::run_turn(const workflow_definition& flow, const handler_call& call, command_effects& effects)
    : flow_(flow), call_(call), effects_(effects), store_(call), run_(store_.run()),
      now_ms_(static_cast<std::uint64_t>(effects.now_ms())), responses_(effects, store_),
      offers_(effects, store_), progress_(flow, call, effects, store_, responses_, offers_) {}

workflow_wire::Run run_turn::execute(const workflow_definition& flow, const handler_call& call,
                                     const std::function<bool(run_turn&)>& record, std::string* response) {
  auto* effects = dynamic_cast<command_effects*>(call.effects);
  if (effects == nullptr)
    throw std::logic_error{"a workflow runs only in a cluster; use quorate::test_cluster"};
  effects->require_workflows();
  if (!call.key)
    throw detail::misuse{"A message for a workflow needs the key of its run."};
  if (flow.is_schedule)
    effects->require_admin("A command for " + quoted(call.actor));
  std::optional<std::string> refused;  // why an effect of the replay has failed
  for (;; effects->undo()) {
    run_turn turn{flow, call, *effects};
    const auto has_changed = record(turn);
    try {
      if (has_changed) {
        turn.progress_.advance(refused);
        turn.store_.save();
      }
      if (response != nullptr)
        *response = turn.responses_.result();
      return std::move(turn.run_);
    } catch (const rejection& e) {
      if (!turn.progress_.has_replayed())
        throw;
      ENSURE(!refused, "a stopped run was replayed");
      refused = e.what();
    }
  }
}

void run_turn::require_run() const {
  if (!store_.exists())
    throw rejection{"The workflow " + quoted(call_.actor) + " has no run with this key."};
}

void run_turn::begin_run(std::string_view input) {
  if (input.size() > limits::run_bytes_max)
    throw detail::misuse{"The input of a workflow may have 1 MiB."};
  if (level_of(call_) >= task_queues_level && is_queue_key(call_.key.value()))
    throw detail::misuse{"The key of a run cannot begin with a zero byte and \"{queue/\"."};
  if (effects_.is_for_client())
    offers_.require_room();
  run_.set_started_ms(now_ms_);
  *run_.mutable_caller() = stored_caller(effects_);
  progress_.begin_journal(std::string{input});
}

void run_turn::check_join() const {
  const auto* letter = effects_.letter();
  const auto joins = letter != nullptr                         ? letter->ask().joins()
                     : effects_.envelope()->start_name.empty() ? effect_wire::Ask::SAME_INPUT
                                                               : effect_wire::Ask::ANY_INPUT;
  // A retry may repeat the call that has started the run.
  if (joins == effect_wire::Ask::ANY_INPUT || (letter != nullptr && letter->ask().has_ticket() &&
                                               run_.call() == called_run_id(letter->ask().ticket(), call_)))
    return;
  const auto text =
      "The workflow " + quoted(call_.actor) + " has a run with the key " + quoted(call_.key.value());
  if (joins == effect_wire::Ask::NEVER)
    throw rejection{text + " already."};
  if (!run_.is_strict() || (run_.restarts() != 0 && run_.input_digest() == 0))
    return;
  const auto first =
      run_.restarts() != 0 ? run_.input_digest() : flow_.digest_of_input(run_journal{store_}.input());
  if (first != flow_.digest_of_input(call_.message))
    throw rejection{text + (flow_.is_schedule ? " and another rule. Send change_schedule instead."
                                              : " and another input. Use another key, or join_existing.")};
}

bool run_turn::start() {
  if (is_new())
    begin_run(call_.message);
  else
    check_join();
  auto waiter = effects_.defer_answer();
  if (!waiter)
    return is_new();
  if (waiter->to().SerializeAsString() == waiter->from().SerializeAsString())
    throw detail::misuse{"A run cannot call its own key, because it would wait for itself."};
  if (has_ended(run_)) {
    progress_.answer_waiter(std::move(*waiter));
    return false;
  }
  auto& waiters = *run_.mutable_waiters();
  waiters.erase(
      std::remove_if(waiters.begin(), waiters.end(), [&](const auto& old) { return replaces(*waiter, old); }),
      waiters.end());
  if (waiters.size() >= limits::run_waiters_max)
    throw detail::misuse{"100 other runs wait for this run already."};
  *run_.add_waiters() = std::move(*waiter);
  return true;
}

void run_turn::start_for_signal() {
  const auto* envelope = effects_.envelope();
  if (envelope == nullptr || envelope->start_name.empty())
    return;
  // The grants were checked for this name and this key.
  if (envelope->start_name != flow_.input_type ||
      actor_features::version_of(call_.rows, actor_features::command(call_.actor, flow_.input_type)) == 0)
    throw effect_refused{errc::invalid_command, "A client cannot start the workflow " + quoted(call_.actor) +
                                                    " with the message " + quoted(envelope->start_name) +
                                                    "."};
  if (flow_.key_of_input(envelope->start) != call_.key ||
      (level_of(call_) >= schema_level && !flow_.knows_input(envelope->start)))
    throw effect_refused{errc::invalid_command,
                         "The input is malformed, or has another key than the signal."};
  if (is_new())
    begin_run(envelope->start);
}

bool run_turn::signal(const std::string& type) {
  const auto is_awaited = flow_.response_types.contains(type);
  if (is_awaited && level_of(call_) < run_control_level)
    throw effect_refused{
        errc::not_spoken,
        "A signal with a response needs feature level 9; upgrade all nodes and raise the level."};
  if (!is_awaited && effects_.envelope() != nullptr && effects_.envelope()->signal_id)
    throw effect_refused{errc::invalid_command,
                         "The signal " + quoted(type) + " has no response in this cluster's program."};
  if (is_awaited)
    responses_.refuse_retry_to_erased_run();
  start_for_signal();
  require_run();
  if (is_awaited && responses_.is_retry(type))
    return false;
  if (has_ended(run_))
    throw rejection{"The run has ended, and takes no more signals."};
  if (call_.message.size() > limits::outcome_bytes_max)
    throw detail::misuse{"A signal may have 64 KiB."};
  auto* step = store_.open_step();
  if (step != nullptr && step->kind() == workflow_wire::Step::RECEIVE &&
      std::ranges::count(step->types(), type) > 0) {
    Outcome received;
    received.set_type(type);
    received.set_body(std::string{call_.message});
    *step->mutable_caller() = stored_caller(effects_);
    if (is_awaited) {
      step->set_signal(store_.next_arrival());
      responses_.open(step->signal(), type);
    }
    store_.add_outcome(*step, 0, std::move(received), now_ms_);
    return true;
  }
  if (run_.signals() >= limits::run_signals_max ||
      run_.signal_bytes() + call_.message.size() > limits::run_bytes_max)
    throw detail::misuse{"At most 1,000 signals, of 1 MiB in all, may wait for a run."};
  workflow_wire::Signal early;
  early.set_type(type);
  early.set_body(std::string{call_.message});
  *early.mutable_caller() = stored_caller(effects_);
  early.set_is_awaited(is_awaited);
  const auto arrival = store_.next_arrival();
  if (is_awaited)
    responses_.open(arrival, type);
  store_.add_signal(arrival, early, now_ms_);
  return true;
}

void run_turn::check_late_answer(const effect_wire::Answer& given) const {
  const auto& ticket = given.ticket();
  if (!given.outcome().has_effect() ||
      (ticket.run() == run_.id() && std::ranges::contains(run_.ignored(), ticket.step())))
    return;
  const auto& target = effects_.letter()->from();
  throw rejection{
      "The question or call of step " + std::to_string(ticket.step() + 1) + " has taken effect in " +
      describe_entity(target.actor(),
                      target.has_key() ? std::optional<std::string_view>{target.key()} : std::nullopt, {}) +
      ", but the run had stopped waiting for it. Undo that if necessary, and delete this dead letter."};
}

bool run_turn::answer(const effect_wire::Answer& given, bool from_worker) {
  const auto& ticket = given.ticket();
  if (store_.open_item(ticket) == nullptr) {
    if (!from_worker)
      check_late_answer(given);
    return false;
  }
  auto& step = *store_.open_step_at(ticket.step());
  const auto item = static_cast<int>(ticket.item());
  const auto is_task = step.kind() == workflow_wire::Step::PERFORM;
  const auto is_question =
      step.kind() == workflow_wire::Step::ASK || step.kind() == workflow_wire::Step::CALL;
  const auto has_failed = given.outcome().kind() == Outcome::FAILED;
  if (!(is_task ? from_worker || has_failed : is_question && !from_worker))
    return false;
  // The worker's slot or cursor, which would make room, waits for this command.
  effects_.allow_overflow();
  auto outcome = is_task ? checked_task_outcome(given.outcome(), step) : given.outcome();
  if (is_task && step.cancel_requested() && outcome.kind() == Outcome::REJECTED)
    outcome = make_outcome(Outcome::CANCELLED);
  if (outcome.kind() != Outcome::FAILED) {
    outcome.clear_has_effect();
    store_.add_outcome(step, item, std::move(outcome), now_ms_);
    progress_.end_cancelled_call(step);
    return true;
  }
  // A worker may report one attempt twice.
  if (!awaits_attempt(store_, ticket))
    return false;
  fail_attempt(store_, step, item, outcome.body(), now_ms_);
  // The target has undone its writes, so a retry asks again.
  if (is_question)
    progress_.stop("Step " + std::to_string(ticket.step() + 1) + ", " + describe_step(step) +
                   ", has failed: " + outcome.body());
  return true;
}

bool run_turn::heartbeat(const workflow_wire::Extension::Heartbeat& beat, workflow_wire::Report& response) {
  response = record_heartbeat(store_, beat, now_ms_);
  return !response.task_abandoned() || store_.has_ended_attempts();
}

bool run_turn::wake() {
  if (store_.exists() && has_ended(run_)) {
    store_.erase();
    if (level_of(call_) >= strict_runs_level)
      effects_.end_entity(call_);
    return false;
  }
  run_.clear_wake_ms();
  return progress_.retries_itself() ? retry({}) : store_.exists();
}

bool run_turn::cancel(const workflow_wire::Control& request) {
  require_run();
  if (has_ended(run_) || run_.cancel_requested())
    return false;
  run_.set_cancel_requested(true);
  // A restart that waits for started work now ends the run instead.
  run_.clear_finishing();
  run_.set_cancel_reason(request.reason().substr(0, limits::run_text_bytes_max));
  if (run_.status() == workflow_wire::STOPPED && run_.is_at_limit()) {
    run_.set_status(workflow_wire::RUNNING);
    run_.clear_reason();
  }
  return true;
}

bool run_turn::retry(const workflow_wire::Control& request) {
  require_run();
  if (has_ended(run_))
    throw rejection{"The run has ended, so it cannot be retried."};
  store_.for_each_open_step([&](const workflow_wire::Step& open) {
    auto& step = *store_.open_step_at(store_.position_of(open));
    if (step.due_ms() != 0 && awaits_retry(run_, step)) {
      step.set_due_ms(now_ms_ + step.due_ms() - step.began_ms());
      step.set_began_ms(now_ms_);
    }
    for (int item = 0; item < step.items_size(); ++item)
      if (has_messages(step) && !step.items(item).done() &&
          (request.resend() || step.items(item).has_again_ms()))
        repeat_attempt(store_, step, item, now_ms_);
  });
  if (request.accept_changes() && level_of(call_) >= schema_level)
    run_.set_accepted_steps(run_.steps());
  run_.set_status(workflow_wire::RUNNING);
  run_.clear_reason();
  // An operator may have deleted the timer.
  progress_.cancel_timer();
  return true;
}

bool run_turn::terminate(const workflow_wire::Control& request) {
  require_run();
  if (has_ended(run_))
    return false;
  effects_.allow_overflow();
  progress_.end(workflow_wire::TERMINATED, request.reason().substr(0, limits::run_text_bytes_max));
  return true;
}

bool run_turn::erase() {
  require_run();
  if (!has_ended(run_))
    throw rejection{"The run has not ended, so it cannot be erased. Cancel or terminate it first."};
  progress_.cancel_timer();
  effects_.erase_traces(call_);
  store_.erase();
  return false;
}

bool run_turn::hear_queue(const queue_wire::Message& message) {
  if (message.has_full())
    offers_.note_full(message.full());
  else if (message.has_lost())
    return note_lost_attempt(store_, message.lost(), now_ms_);
  else if (message.has_returned())
    return note_returned_attempt(store_, message.returned(), now_ms_);
  return message.has_adopt() && offers_.adopt(message.adopt());
}

bool run_turn::leave(const workflow_wire::Extension::Leave& request) {
  if (!store_.exists() || has_ended(run_))
    return false;
  const auto call_id = called_run_id(request.ticket(), call_);
  const auto is_leaving = [&](const effect_wire::Letter& waiter) {
    return called_run_id(effect_rows::parse<effect_wire::Answer>(waiter.body()).ticket(), call_) == call_id;
  };
  auto& waiters = *run_.mutable_waiters();
  const auto cancels = request.cancel() && run_.call() == call_id;
  auto stays = cancels && request.stays();
  if (const auto waiter = std::ranges::find_if(waiters, is_leaving); waiter != waiters.end()) {
    auto waiting = effect_rows::parse<effect_wire::Answer>(waiter->body());
    // The caller must learn if the run completes in spite of the cancellation.
    stays = stays || (cancels && waiting.outcome().has_effect());
    auto cancelled = make_outcome(Outcome::CANCELLED);
    cancelled.set_has_effect(cancels && waiting.outcome().has_effect());
    set_answer(*waiter, waiting.ticket(), std::move(cancelled));
    if (request.stays() && !cancels)
      effects_.post(*waiter);
  }
  if (!stays)
    waiters.erase(std::remove_if(waiters.begin(), waiters.end(), is_leaving), waiters.end());
  if (cancels) {
    workflow_wire::Control control;
    control.set_reason(request.stays() ? "its caller has cancelled the call" : "its caller no longer waits");
    static_cast<void>(cancel(control));
  }
  return true;
}

}  // namespace quorate
