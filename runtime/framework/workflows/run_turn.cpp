// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/workflows/run_turn.hpp"

#include "actors/limits.hpp"
#include "actors/wording.hpp"

#include <algorithm>

namespace quorate {

namespace {

using effect_wire::Outcome;

/// The pause between a task's attempts doubles up to this.
constexpr std::uint64_t task_pause_max_ms = 300'000;

workflow_wire::Caller stored_caller(const caller_info& caller) {
  workflow_wire::Caller stored;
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

/// Keeps only what a step may record of a worker's report.
Outcome checked_task_outcome(const Outcome& given, const workflow_wire::Step& step) {
  const auto named = [](const std::string& type) { return type.empty() ? "void" : type; };
  Outcome outcome;
  outcome.set_kind(given.kind() == Outcome::REJECTED ? Outcome::REJECTED : Outcome::FAILED);
  if (given.kind() != Outcome::OK) {
    outcome.set_body(given.body().substr(0, limits::run_text_bytes_max));
  } else if (given.type() != step.result_type()) {
    outcome.set_body("The worker's result is " +
                     named(given.type().substr(0, limits::message_name_bytes_max)) + ", but the step needs " +
                     named(step.result_type()) + ".");
  } else if (given.body().size() > limits::outcome_bytes_max) {
    outcome.set_body("The worker's result exceeds 64 KiB.");
  } else {
    outcome.set_kind(Outcome::OK);
    outcome.set_body(given.body());
  }
  return outcome;
}

}  // namespace

run_turn::run_turn(const workflow_definition& flow, const handler_call& call, command_effects& effects)
    : call_(call), effects_(effects), store_(call), run_(store_.run()),
      now_ms_(static_cast<std::uint64_t>(effects.now_ms())), progress_(flow, call, effects, store_) {}

workflow_wire::Run run_turn::execute(const workflow_definition& flow, const handler_call& call,
                                     const std::function<bool(run_turn&)>& record) {
  auto* effects = dynamic_cast<command_effects*>(call.effects);
  if (effects == nullptr)
    throw std::logic_error{"a workflow runs only in a cluster; use quorate::test_cluster"};
  effects->require_workflows();
  if (!call.key)
    throw rejection{"A message for a workflow needs the key of its run."};
  std::optional<std::string> refused;  // why an effect of the replay has failed
  for (;; effects->undo()) {
    run_turn turn{flow, call, *effects};
    if (!record(turn))
      return std::move(turn.run_);
    try {
      turn.progress_.advance(refused);
      turn.store_.save();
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

bool run_turn::start() {
  if (is_new()) {
    if (call_.message.size() > limits::run_bytes_max)
      throw rejection{"The input of a workflow may have 1 MiB."};
    run_.set_started_ms(now_ms_);
    *run_.mutable_caller() = stored_caller(effects_.caller());
    progress_.begin_journal(std::string{call_.message});
  }
  auto waiter = effects_.defer_answer();
  if (!waiter)
    return is_new();
  if (waiter->to().SerializeAsString() == waiter->from().SerializeAsString())
    throw rejection{"A run cannot call its own key, because it would wait for itself."};
  if (has_ended(run_)) {
    progress_.answer_waiter(std::move(*waiter));
    return false;
  }
  auto& waiters = *run_.mutable_waiters();
  waiters.erase(
      std::remove_if(waiters.begin(), waiters.end(), [&](const auto& old) { return replaces(*waiter, old); }),
      waiters.end());
  if (waiters.size() >= limits::run_waiters_max)
    throw rejection{"100 other runs wait for this run already."};
  *run_.add_waiters() = std::move(*waiter);
  return true;
}

bool run_turn::signal(const std::string& type) {
  require_run();
  if (has_ended(run_))
    throw rejection{"The run has ended, and takes no more signals."};
  if (call_.message.size() > limits::outcome_bytes_max)
    throw rejection{"A signal may have 64 KiB."};
  auto* step = store_.open_step();
  if (step != nullptr && step->kind() == workflow_wire::Step::RECEIVE &&
      std::ranges::count(step->types(), type) > 0) {
    Outcome received;
    received.set_type(type);
    received.set_body(std::string{call_.message});
    *step->mutable_caller() = stored_caller(effects_.caller());
    store_.add_outcome(0, std::move(received), now_ms_);
    return true;
  }
  if (run_.signals() >= limits::run_signals_max ||
      run_.signal_bytes() + call_.message.size() > limits::run_bytes_max)
    throw rejection{"At most 1,000 signals, of 1 MiB in all, may wait for a run."};
  workflow_wire::Signal early;
  early.set_type(type);
  early.set_body(std::string{call_.message});
  *early.mutable_caller() = stored_caller(effects_.caller());
  store_.add_signal(early);
  return true;
}

bool run_turn::answer(const effect_wire::Answer& given, bool from_worker) {
  const auto& ticket = given.ticket();
  const auto* state = store_.open_item(ticket);
  if (state == nullptr)
    return false;
  auto* step = store_.open_step();
  const auto item = static_cast<int>(ticket.item());
  const auto is_task = step->kind() == workflow_wire::Step::PERFORM;
  const auto is_question =
      step->kind() == workflow_wire::Step::ASK || step->kind() == workflow_wire::Step::CALL;
  const auto has_failed = given.outcome().kind() == Outcome::FAILED;
  if (!(is_task ? from_worker || has_failed : is_question && !from_worker))
    return false;
  // The worker's cursor, which would free the events, waits for this command.
  effects_.allow_overflow();
  auto outcome = is_task ? checked_task_outcome(given.outcome(), *step) : given.outcome();
  if (outcome.kind() == Outcome::FAILED) {
    // A worker may report one attempt twice.
    if (ticket.attempt() != state->attempt() || state->has_again_ms())
      return false;
    if (!count_failure(*step, item, outcome.body()))
      return true;
  }
  store_.add_outcome(item, std::move(outcome), now_ms_);
  return true;
}

bool run_turn::count_failure(workflow_wire::Step& step, int item, const std::string& reason) {
  auto& state = *step.mutable_items(item);
  step.set_last_failure(reason.substr(0, limits::run_text_bytes_max));
  state.set_attempt(state.attempt() + 1);
  if (step.kind() != workflow_wire::Step::PERFORM) {
    // The target has undone its writes, so a retry asks again.
    state.set_again_ms(now_ms_);
    progress_.stop("Step " + std::to_string(run_.steps()) + ", " + describe_step(step) +
                   ", has failed: " + reason);
    return false;
  }
  if (state.attempt() >= step.attempts_max())
    return true;
  auto pause_ms = step.pause_ms();
  if (pause_ms < task_pause_max_ms)
    pause_ms = std::min(pause_ms << std::min(state.attempt() - 1, 20U), task_pause_max_ms);
  state.set_again_ms(now_ms_ + std::min(pause_ms, timer_delay_max_ms));
  return false;
}

bool run_turn::wake() {
  if (store_.exists() && has_ended(run_)) {
    detail::collection::clear_entity(call_);
    return false;
  }
  run_.clear_wake_ms();
  return store_.exists();
}

bool run_turn::cancel(const workflow_wire::Control& request) {
  require_run();
  if (has_ended(run_) || run_.cancel_requested())
    return false;
  run_.set_cancel_requested(true);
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
  auto* step = store_.open_step();
  if (step != nullptr && step->due_ms() != 0 && awaits_retry(run_, *step)) {
    step->set_due_ms(now_ms_ + step->due_ms() - step->began_ms());
    step->set_began_ms(now_ms_);
  }
  run_.set_status(workflow_wire::RUNNING);
  run_.clear_reason();
  // An operator may have deleted the timer.
  progress_.cancel_timer();
  if (step == nullptr || step->kind() == workflow_wire::Step::RECEIVE ||
      step->kind() == workflow_wire::Step::SLEEP)
    return true;
  for (auto& item : *step->mutable_items())
    if (!item.done() && (request.resend() || item.has_again_ms()))
      item.set_again_ms(now_ms_);
  return true;
}

bool run_turn::terminate(const workflow_wire::Control& request) {
  require_run();
  if (has_ended(run_))
    return false;
  effects_.allow_overflow();
  if (auto* step = store_.open_step()) {
    step->set_cancelled(true);
    progress_.abandon_step();
  }
  progress_.end(workflow_wire::TERMINATED, request.reason().substr(0, limits::run_text_bytes_max));
  return true;
}

bool run_turn::erase() {
  require_run();
  if (!has_ended(run_))
    throw rejection{"The run has not ended, so it cannot be erased. Cancel or terminate it first."};
  progress_.cancel_timer();
  detail::collection::clear_entity(call_);
  return false;
}

bool run_turn::leave(const workflow_wire::Extension::Leave& request) {
  if (!store_.exists() || has_ended(run_))
    return false;
  const auto call_id = called_run_id(request.ticket(), call_);
  const auto is_leaving = [&](const effect_wire::Letter& waiter) {
    return called_run_id(effect_rows::parse<effect_wire::Answer>(waiter.body()).ticket(), call_) == call_id;
  };
  auto& waiters = *run_.mutable_waiters();
  waiters.erase(std::remove_if(waiters.begin(), waiters.end(), is_leaving), waiters.end());
  if (request.cancel() && run_.call() == call_id) {
    workflow_wire::Control control;
    control.set_reason("its caller no longer waits");
    static_cast<void>(cancel(control));
  }
  return true;
}

}  // namespace quorate
