// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/workflows/run_turn.hpp"

#include "actors/limits.hpp"
#include "actors/wording.hpp"

#include <algorithm>

namespace quorate {

namespace {

using effect_wire::Outcome;

constexpr std::string_view run_timer = "run";
constexpr std::chrono::milliseconds default_retention = std::chrono::days{7};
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

/// Whether the step's timeout waits, because one of its questions has met a bug and is asked again by a retry.
bool awaits_retry(const workflow_wire::Run& run, const workflow_wire::Step& step) {
  return run.status() == workflow_wire::STOPPED && step.kind() != workflow_wire::Step::PERFORM &&
         std::ranges::any_of(step.items(), &workflow_wire::Step::Item::has_again_ms);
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
    : flow_(flow), call_(call), effects_(effects), store_(call), run_(store_.run()),
      now_ms_(static_cast<std::uint64_t>(effects.now_ms())) {}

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
      turn.end_step_if_due();
      if (refused)
        turn.stop(*refused);
      turn.go_on();
      turn.set_timer();
      turn.store_.save();
      return std::move(turn.run_);
    } catch (const rejection& e) {
      if (!turn.has_replayed_)
        throw;
      ENSURE(!refused, "a stopped run was replayed");
      refused = e.what();
    }
  }
}

// --- messages ------------------------------------------------------------------------------------

void run_turn::require_run() const {
  if (!store_.exists())
    throw rejection{"The workflow " + quoted(call_.actor) + " has no run with this key."};
}

void run_turn::begin_journal(std::string input) {
  store_.begin_journal(std::move(input));
  run_.set_id(effects_.random().next() | 1U);
  run_.set_version(call_.version);
  run_.set_restarted_ms(now_ms_);
  ENSURE(!run_.cancel_requested(), "a cancelled run begins again");
}

bool run_turn::start() {
  is_new_ = !store_.exists();
  if (is_new_) {
    if (call_.message.size() > limits::run_bytes_max)
      throw rejection{"The input of a workflow may have 1 MiB."};
    run_.set_started_ms(now_ms_);
    *run_.mutable_caller() = stored_caller(effects_.caller());
    begin_journal(std::string{call_.message});
  }
  auto waiter = effects_.defer_answer();
  if (!waiter)
    return is_new_;
  if (waiter->to().SerializeAsString() == waiter->from().SerializeAsString())
    throw rejection{"A run cannot call its own key, because it would wait for itself."};
  if (has_ended(run_)) {
    answer_waiter(std::move(*waiter));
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
  auto* step = store_.open_step();
  if (step == nullptr || ticket.run() != run_.id() || ticket.step() != run_.steps() - 1 ||
      ticket.item() >= step->count())
    return false;
  const auto item = static_cast<int>(ticket.item());
  const auto& state = step->items(item);
  const auto is_task = step->kind() == workflow_wire::Step::PERFORM;

  const auto is_question =
      step->kind() == workflow_wire::Step::ASK || step->kind() == workflow_wire::Step::CALL;
  const auto has_failed = given.outcome().kind() == Outcome::FAILED;
  if (state.done() || ticket.digest() != state.digest() ||
      !(is_task ? from_worker || has_failed : is_question && !from_worker))
    return false;
  // The worker's cursor, which would free the events, waits for this command.
  effects_.allow_overflow();
  auto outcome = is_task ? checked_task_outcome(given.outcome(), *step) : given.outcome();
  if (outcome.kind() == Outcome::FAILED) {
    // A worker may report one attempt twice.
    if (ticket.attempt() != state.attempt() || state.has_again_ms())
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
    stop("Step " + std::to_string(run_.steps()) + ", " + describe_step(step) + ", has failed: " + reason);
    return false;
  }
  if (state.attempt() >= step.attempts_max())
    return true;
  auto pause_ms = step.pause_ms();
  if (pause_ms < task_pause_max_ms)
    pause_ms = std::min(pause_ms << std::min(state.attempt() - 1, 20U), task_pause_max_ms);
  state.set_again_ms(now_ms_ + std::min<std::uint64_t>(
                                   pause_ms, std::chrono::milliseconds{limits::timer_delay_max}.count()));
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
  is_retry_ = run_.status() == workflow_wire::STOPPED;
  run_.set_status(workflow_wire::RUNNING);
  run_.clear_reason();
  // An operator may have deleted the timer.
  if (run_.wake_ms() != 0)
    effects_.cancel(call_, run_timer);
  run_.clear_wake_ms();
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
    store_.end_step(now_ms_);
  }
  end(workflow_wire::TERMINATED, request.reason().substr(0, limits::run_text_bytes_max));
  return true;
}

// --- progress ------------------------------------------------------------------------------------

void run_turn::end_step_if_due() {
  auto* step = store_.open_step();
  if (step == nullptr)
    return;
  if (run_.cancel_requested() && !run_.cancel_delivered() && is_interruptible(*step)) {
    step->set_cancelled(true);
    run_.set_cancel_delivered(true);
  }
  if (step->cancelled() || (step->due_ms() != 0 && step->due_ms() <= now_ms_ && !awaits_retry(run_, *step)))
    store_.end_step(now_ms_);
}

std::optional<std::uint64_t> run_turn::replay_due_ms() {
  if (run_.status() != workflow_wire::RUNNING)
    return std::nullopt;
  const auto* step = store_.open_step();
  if (step == nullptr)
    return now_ms_;
  std::optional<std::uint64_t> due_ms;
  for (const auto& item : step->items())
    if (item.has_again_ms())
      due_ms = std::min(item.again_ms(), due_ms.value_or(UINT64_MAX));
  return due_ms;
}

void run_turn::go_on() {
  // While the group is paused, the timer waits, and so no release of the function runs.
  if (replay_due_ms().value_or(UINT64_MAX) > now_ms_ || effects_.is_paused())
    return;
  auto replayed = replay_run(flow_, call_.key.value(), store_, now_ms_);
  if (replayed.how == replay_result::ending::thrown)
    handle_exception(replayed);
  else if (replayed.how == replay_result::ending::stopped)
    stop(replayed.text);
  else if (replayed.how == replay_result::ending::rejected && is_new_)
    throw rejection{replayed.text};
  else
    apply(std::move(replayed));
}

void run_turn::handle_exception(const replay_result& replayed) {
  if (effects_.is_for_client() && is_new_)
    std::rethrow_exception(replayed.exception);
  // Only timers and messages reach the log, so after a client's command the run's timer meets the exception again.
  // An operator who retries must learn the result at once.
  if (effects_.is_for_client() && !is_retry_)
    return;
  effects_.log("a run of the workflow " + quoted(call_.actor) +
               " has stopped at an exception: " + replayed.text);
  // Builds may word an exception differently, so its text must not enter the state.
  stop("The workflow threw an exception, whose text is in the nodes' logs.");
}

void run_turn::apply(replay_result replayed) {
  has_replayed_ = true;
  for (auto& effect : replayed.effects) {
    if (auto* open = store_.open_step()) {
      auto& item = *open->mutable_items(static_cast<int>(effect.ticket.item()));
      item.clear_again_ms();
      item.set_digest(effect.ticket.digest());
    }
    carry_out(std::move(effect));
  }
  effects_.reset_limits();  // the run's timer and its last event are no steps
  for (const auto& [number, taken] : replayed.signals)
    store_.erase_signal(number, taken);
  for (auto& step : replayed.steps) {
    run_.set_cancel_delivered(run_.cancel_delivered() || step.cancelled());
    store_.add_step(std::move(step));
  }
  run_.set_note(std::move(replayed.note));
  run_.set_retention_ms(replayed.retention_ms);
  ENSURE((store_.open_step() != nullptr) == (replayed.how == replay_result::ending::waits),
         "a run waits without an open step, or ends with one");
  switch (replayed.how) {
  case replay_result::ending::returned:
    return end(workflow_wire::COMPLETED, std::move(replayed.text));
  case replay_result::ending::rejected:
    return end(workflow_wire::FAILED, std::move(replayed.text));
  case replay_result::ending::cancelled:
    return end(workflow_wire::CANCELLED, std::move(replayed.text));
  case replay_result::ending::restarted:
    run_.set_restarts(run_.restarts() + 1);
    return begin_journal(std::move(replayed.text));
  default:
    return;
  }
}

void run_turn::carry_out(step_effect effect) {
  effect.message.actor = effect.target;
  if (effect.kind == step_kind::send)
    return effects_.send(call_, std::move(effect.message));
  if (effect.kind == step_kind::publish)
    return effects_.publish(call_, std::move(effect.message));
  if (effect.kind == step_kind::perform) {
    effect_wire::Task task;
    *task.mutable_ticket() = std::move(effect.ticket);
    task.set_result_type(std::move(effect.result_type));
    return effects_.publish(call_, std::move(effect.message), std::move(task));
  }
  effect_wire::Ask how;
  *how.mutable_ticket() = std::move(effect.ticket);
  how.set_awaits_end(effect.kind == step_kind::call);
  effects_.ask(call_, std::move(effect.message), std::move(how));
}

void run_turn::stop(const std::string& reason) {
  // The client can act on the error, so nothing has to be kept.
  if (is_new_ && effects_.is_for_client())
    throw rejection{reason};
  if (run_.status() != workflow_wire::RUNNING)
    return;
  run_.set_status(workflow_wire::STOPPED);
  run_.set_reason(reason.substr(0, limits::run_text_bytes_max));
}

void run_turn::end(workflow_wire::Status how, std::string text) {
  run_.set_status(how);
  run_.set_ended_ms(now_ms_);
  run_.clear_reason();
  workflow_wire::Ended event;
  event.set_status(how);
  if (how == workflow_wire::COMPLETED) {
    event.set_result(text);
    event.set_result_type(flow_.result_type);
    run_.set_result(std::move(text));
    run_.set_result_type(flow_.result_type);
  } else {
    event.set_reason(text);
    run_.set_reason(std::move(text));
  }
  effects_.publish(call_, {std::string{workflow_messages::ended}, event.SerializeAsString()});
  for (auto& waiter : *run_.mutable_waiters())
    answer_waiter(std::move(waiter));
  run_.clear_waiters();
}

void run_turn::answer_waiter(effect_wire::Letter letter) {
  const auto ticket = effect_rows::parse<effect_wire::Answer>(letter.body()).ticket();
  if (run_.status() == workflow_wire::COMPLETED)
    set_answer(letter, ticket, Outcome::OK, run_.result());
  else if (run_.status() == workflow_wire::FAILED)
    set_answer(letter, ticket, Outcome::REJECTED, run_.reason());
  else
    set_answer(letter, ticket, Outcome::REJECTED,
               std::string{run_.status() == workflow_wire::CANCELLED ? "cancelled" : "terminated"} +
                   (run_.reason().empty() ? "" : ": " + run_.reason()));
  effects_.post(std::move(letter));
}

void run_turn::set_timer() {
  auto due_ms = replay_due_ms().value_or(UINT64_MAX);
  if (const auto* step = store_.open_step();
      step != nullptr && step->due_ms() != 0 && !awaits_retry(run_, *step))
    due_ms = std::min(due_ms, step->due_ms());
  if (has_ended(run_))
    due_ms =
        run_.ended_ms() + (run_.retention_ms() != 0 ? run_.retention_ms()
                                                    : static_cast<std::uint64_t>(default_retention.count()));
  const auto wake_ms = due_ms == UINT64_MAX ? 0 : due_ms;
  if (wake_ms == run_.wake_ms())
    return;
  run_.set_wake_ms(wake_ms);
  if (wake_ms == 0)
    effects_.cancel(call_, run_timer);
  else
    effects_.schedule(call_, run_timer, static_cast<std::int64_t>(wake_ms),
                      {std::string{workflow_messages::wake}, {}});
}

}  // namespace quorate
