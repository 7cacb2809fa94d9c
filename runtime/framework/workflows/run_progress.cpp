// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/workflows/run_progress.hpp"

#include "actors/handler_guard.hpp"
#include "actors/hash.hpp"
#include "actors/wording.hpp"
#include "runtime/framework/effects/time_zones.hpp"
#include "runtime/framework/replicated/actor_features.hpp"
#include "runtime/framework/replicated/trace_link.hpp"
#include "runtime/framework/workflows/run_journal.hpp"
#include "runtime/framework/workflows/run_tasks.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr std::string_view run_timer = "run";
constexpr std::chrono::milliseconds default_retention = std::chrono::days{7};
constexpr std::uint64_t schedule_retry_ms = 10'000;

/// The result is stored, so it never changes. It is not 0.
std::uint64_t derived_run_id(const handler_call& call, std::uint64_t first, std::uint64_t second,
                             std::uint64_t third) {
  std::string bytes;
  put_little(bytes, first, second, third);
  return hash_bytes(hash_bytes(hash_bytes(0, bytes), call.actor), call.key.value()) | 1U;
}

}  // namespace

std::uint64_t called_run_id(const effect_wire::Ticket& ticket, const handler_call& call) {
  return derived_run_id(call, ticket.run(), ticket.step(), ticket.item());
}

bool awaits_retry(const workflow_wire::Run& run, const workflow_wire::Step& step) {
  return run.status() == workflow_wire::STOPPED && step.kind() != workflow_wire::Step::PERFORM &&
         std::ranges::any_of(step.items(), &workflow_wire::Step::Item::has_again_ms);
}

void run_progress::advance(const std::optional<std::string>& refused) {
  if (!run_.trace().empty() &&
      (trace_link::is_sampled(run_.trace()) || !trace_link::is_sampled(effects_.trace())))
    effects_.join_trace(run_.trace());
  else if (!effects_.trace().empty())
    run_.set_trace(effects_.trace());
  end_due_steps();
  if (refused)
    stop(*refused);
  go_on();
  offers_.report_ended();
  // Neither a run's retention nor its next round belongs to its trace.
  if (has_ended(run_) || run_.trace().empty())
    effects_.leave_trace();
  effects_.set_wait(0);
  set_timer();
}

void run_progress::begin_journal(std::string input) {
  store_.begin_journal(std::move(input));
  run_.set_id(next_run_id());
  run_.set_version(call_.version);
  run_.set_is_strict(level_of(call_) >= strict_runs_level);
  run_.set_has_secret(run_.is_strict() && effects_.head().has_secret());
  run_.clear_ignored();
  run_.clear_accepted_steps();
  run_.set_restarted_ms(now_ms_);
  ENSURE(!run_.cancel_requested(), "a cancelled run begins again");
}

std::uint64_t run_progress::next_run_id() {
  // A restored group repeats its work at other positions of its log, and must give its tasks the same IDs.
  if (level_of(call_) >= run_control_level) {
    if (run_.id() != 0)
      return derived_run_id(call_, run_.id(), UINT64_MAX, 0);
    const auto* letter = effects_.letter();
    if (letter != nullptr && letter->ask().has_ticket()) {
      run_.set_call(called_run_id(letter->ask().ticket(), call_));
      return run_.call();
    }
    if (letter != nullptr)
      return derived_run_id(call_, letter->source(), letter->number(), letter->time_ms());
  }
  return (level_of(call_) >= strict_runs_level ? prng{effects_.seed()}.next() : effects_.random().next()) |
         1U;
}

void run_progress::tell_called_runs(const workflow_wire::Step& step, bool stays) {
  const auto position = store_.position_of(step);
  // A call may name an actor that is no workflow, which would reject the message.
  const auto has_called_runs =
      step.kind() == workflow_wire::Step::CALL &&
      actor_features::version_for_actors(call_.rows, step.target(), workflow_messages::wake) != 0;
  const auto calls = has_called_runs ? store_.read_calls(position) : workflow_wire::Calls{};
  for (int item = 0; item < calls.keys_size(); ++item) {
    if (step.items(item).done())
      continue;
    workflow_wire::Extension extension;
    auto& leave = *extension.mutable_leave();
    leave.mutable_ticket()->set_run(run_.id());
    leave.mutable_ticket()->set_step(position);
    leave.mutable_ticket()->set_item(static_cast<std::uint32_t>(item));
    leave.set_cancel(stays || step.cancels_abandoned());
    leave.set_stays(stays);
    // No limit may keep a step open. There are at most two of these for each call.
    effects_.allow_overflow();
    effects_.send(call_,
                  {std::string{workflow_messages::wake}, encode_extension(extension), step.target(),
                   calls.keys(item), calls.has_keyspace() ? std::optional{calls.keyspace()} : std::nullopt});
    effects_.reset_limits();
  }
}

void run_progress::abandon_step(workflow_wire::Step& step) {
  tell_called_runs(step, false);
  store_.end_step(step, now_ms_);
}

void run_progress::abandon_open_steps() {
  // The wait comes first, so that the end of a started step does not decide it.
  for (auto* step = store_.open_step(); step != nullptr || !run_.started().empty(); step = nullptr) {
    auto& open = step != nullptr ? *step : *run_.mutable_started()->rbegin();
    open.set_cancelled(true);
    abandon_step(open);
  }
}

void run_progress::cancel_step(workflow_wire::Step& step) {
  if (step.cancel_requested() || step.kind() == workflow_wire::Step::ASK)
    return;
  step.set_cancel_requested(true);
  if (step.kind() == workflow_wire::Step::CALL)
    tell_called_runs(step, true);
  // No worker has a task between its attempts.
  else if (step.kind() == workflow_wire::Step::SLEEP || step.items(0).has_again_ms())
    store_.add_outcome(step, 0, make_outcome(effect_wire::Outcome::CANCELLED), now_ms_);
  else if (step.items(0).is_queued())
    offers_.withdraw(step);
  // If no worker has it, its heartbeat timeout ends it.
  else if (step.heartbeat_ms() != 0 && step.items(0).beat_ms() == 0)
    step.mutable_items(0)->set_beat_ms(now_ms_);
}

void run_progress::end_cancelled_call(workflow_wire::Step& step) {
  if (step.is_started() || !step.cancel_requested() || step.ended_ms() == 0)
    return;
  // If no run has been interrupted, the function gets their results, and the cancellation at its next wait.
  for (auto& outcome : *step.mutable_outcomes()) {
    step.set_cancelled(step.cancelled() || outcome.was_interrupted() ||
                       outcome.kind() == effect_wire::Outcome::CANCELLED);
    if (outcome.kind() == effect_wire::Outcome::CANCELLED)
      outcome.set_kind(effect_wire::Outcome::TIMED_OUT);
  }
  run_.set_cancel_delivered(step.cancelled());
}

const workflow_wire::Step* run_progress::first_timeout() const {
  const workflow_wire::Step* first = nullptr;
  store_.for_each_open_step([&](const workflow_wire::Step& step) {
    if (step.due_ms() != 0 && (first == nullptr || step.due_ms() < first->due_ms()) &&
        !awaits_retry(run_, step))
      first = &step;
  });
  return first;
}

void run_progress::end_due_steps() {
  if (auto* step = store_.open_step();
      step != nullptr && run_.cancel_requested() && !run_.cancel_delivered() && is_interruptible(*step)) {
    // The run must not go on, or count as cancelled, while its called runs can still act.
    if (run_.is_strict() && step->cancels_abandoned()) {
      cancel_step(*step);
    } else {
      step->set_cancelled(true);
      run_.set_cancel_delivered(true);
      abandon_step(*step);
    }
  }
  fail_silent_attempts(store_, now_ms_);
  for (const auto* due = first_timeout(); due != nullptr && due->due_ms() <= now_ms_; due = first_timeout()) {
    auto& step = *store_.open_step_at(store_.position_of(*due));
    if (step.is_started() && step.kind() == workflow_wire::Step::SLEEP)
      store_.add_outcome(step, 0, {}, now_ms_);
    else
      abandon_step(step);
  }
}

std::optional<std::uint64_t> run_progress::replay_due_ms() {
  if (run_.status() != workflow_wire::RUNNING)
    return std::nullopt;
  const auto is_open = [&](std::uint32_t position) { return store_.open_step_at(position) != nullptr; };
  if (store_.open_step() == nullptr && std::ranges::none_of(run_.finishing(), is_open))
    return now_ms_;
  std::optional<std::uint64_t> due_ms;
  store_.for_each_open_step([&](const workflow_wire::Step& step) {
    for (const auto& item : step.items())
      if (item.has_again_ms())
        due_ms = std::min(item.again_ms(), due_ms.value_or(UINT64_MAX));
  });
  return due_ms;
}

void run_progress::go_on() {
  // While the group is paused, the timer waits, and so no release of the function runs.
  if (replay_due_ms().value_or(UINT64_MAX) > now_ms_ || effects_.is_paused())
    return;
  if (const auto* guard = handler_guard::current(); guard != nullptr && guard->replay_refusal() != nullptr)
    return stop(std::string{suspended_run_text} + *guard->replay_refusal());
  auto replayed = replay_run(flow_, call_.key.value(), store_, now_ms_, replay_purpose::turn);
  run_.set_is_at_limit(replayed.is_at_limit);
  // Also if the run stops, so that a search finds it.
  if (replayed.attributes) {
    run_.clear_attributes();
    for (const auto& [name, value] : *replayed.attributes)
      add_attribute(*run_.mutable_attributes(), name, value);
  }
  // See `handle_exception`.
  if (replayed.how != replay_result::ending::thrown || !effects_.is_for_client() || is_new_ || was_stopped_)
    for (const auto& line : replayed.lines)
      effects_.log(call_, line);
  if (replayed.how == replay_result::ending::thrown)
    handle_exception(replayed);
  else if (replayed.failure)
    handle_failure(replayed);
  else if (replayed.how == replay_result::ending::stopped)
    stop(replayed.text);
  else if (replayed.how == replay_result::ending::rejected && is_new_)
    throw rejection{replayed.text};
  else
    apply(std::move(replayed));
}

void run_progress::handle_failure(const replay_result& replayed) {
  const auto& failure = replayed.failure.value();
  if (!run_.has_failed_step() || run_.failed_step() != failure.position || failure.repeats.empty()) {
    run_.set_failed_step(failure.position);
    return stop(replayed.text);
  }
  run_.clear_failed_step();
  std::vector<workflow_wire::Step> steps;
  steps.reserve(failure.repeats.size());
  for (const run_journal journal{store_}; const auto position : failure.repeats)
    steps.push_back(journal.state_at(position));
  for (auto& step : steps)
    store_.reopen_step(std::move(step), now_ms_);
  run_.clear_finishing();
  go_on();
}

void run_progress::handle_exception(const replay_result& replayed) {
  if (effects_.is_for_client() && is_new_)
    std::rethrow_exception(replayed.exception);
  // Only timers and messages reach the log, so after a client's command the run's timer meets the exception again.
  // An operator who retries must learn the result at once.
  if (effects_.is_for_client() && !was_stopped_)
    return;
  effects_.warn("a run of the workflow " + quoted(call_.actor) +
                " has stopped at an exception: " + replayed.text.substr(0, limits::run_text_bytes_max / 2) +
                " (" + describe_entity(call_.actor, call_.key, effects_.trace()) + ")");
  // Builds may word an exception differently, so its text must not enter the state.
  stop("The workflow threw an exception, whose text is in the nodes' logs.");
}

void run_progress::apply(replay_result replayed) {
  has_replayed_ = true;
  record_calls(replayed.effects);
  for (auto& effect : replayed.effects) {
    if (auto* open = store_.open_step_at(effect.ticket.step())) {
      auto& item = *open->mutable_items(static_cast<int>(effect.ticket.item()));
      item.clear_again_ms();
      item.clear_beat_ms();
      item.set_is_queued(!effect.queue.empty());
      note_sent(item, effect.ticket);
    }
    carry_out(std::move(effect));
  }
  effects_.reset_limits();  // the run's timer and its last event are no steps
  for (const auto& [number, taken] : replayed.signals)
    store_.erase_signal(number, taken);
  for (auto& [arrival, outcome] : replayed.responses)
    responses_.respond(arrival, outcome);
  std::vector<std::int32_t> cancelled_steps;
  for (auto& step : replayed.steps) {
    if (step.kind() == workflow_wire::Step::CANCEL && !step.cancelled())
      cancelled_steps.push_back(step.subjects(0));
    run_.set_cancel_delivered(run_.cancel_delivered() || step.cancelled());
    store_.add_step(std::move(step));
  }
  keep_settings(replayed);
  ENSURE((store_.open_step() != nullptr) == (replayed.how == replay_result::ending::waits),
         "a run waits without an open step, or ends with one");
  for (const auto position : cancelled_steps)
    if (auto* step = store_.open_step_at(static_cast<std::uint32_t>(position)))
      cancel_step(*step);
  if (!run_.finishing().empty())
    return;
  switch (replayed.how) {
  case replay_result::ending::returned:
    return end(workflow_wire::COMPLETED, std::move(replayed.text));
  case replay_result::ending::rejected:
    return end(workflow_wire::FAILED, std::move(replayed.text));
  case replay_result::ending::cancelled:
    return end(workflow_wire::CANCELLED, std::move(replayed.text));
  case replay_result::ending::restarted:
    return restart(std::move(replayed.text));
  default:
    return;
  }
}

void run_progress::keep_settings(replay_result& replayed) {
  run_.set_note(std::move(replayed.note));
  if (!replayed.status_type.empty() || !run_.status_type().empty()) {
    run_.set_status_type(std::move(replayed.status_type));
    run_.set_status_value(std::move(replayed.status_value));
  }
  run_.set_retention_ms(replayed.retention_ms);
  if (level_of(call_) < strict_runs_level)
    return;
  run_.clear_failed_step();
  run_.mutable_finishing()->Assign(replayed.finishing.begin(), replayed.finishing.end());
  run_.mutable_ignored()->Assign(replayed.ignored.begin(), replayed.ignored.end());
  run_.mutable_discarded_signals()->Assign(replayed.discarded_signals.begin(),
                                           replayed.discarded_signals.end());
  if (replayed.memo && replayed.how == replay_result::ending::restarted && replayed.finishing.empty())
    run_.set_memo(std::move(*replayed.memo));
  auto& zones = *effects_.head().mutable_time_zones();
  if (!replayed.wanted_time_zone.empty() && zones.size() < time_zones_max &&
      !std::ranges::contains(zones, replayed.wanted_time_zone))
    zones.Add(std::move(replayed.wanted_time_zone));
}

void run_progress::restart(std::string input) {
  if (run_.restarts() == 0 && level_of(call_) >= strict_runs_level)
    run_.set_input_digest(flow_.digest_of_input(run_journal{store_}.input()).value_or(0));
  run_.set_restarts(run_.restarts() + 1);
  abandon_open_steps();
  responses_.reject_received();
  run_.clear_trace();
  begin_journal(std::move(input));
}

void run_progress::record_calls(const std::vector<step_effect>& effects) {
  std::map<std::uint32_t, workflow_wire::Calls> by_step;
  for (const auto& effect : effects) {
    if (effect.kind != step_kind::call || level_of(call_) < run_control_level)
      continue;
    const auto is_repeated = effect.ticket.step() < run_.steps();
    const auto [entry, is_first] = by_step.try_emplace(effect.ticket.step());
    auto& calls = entry->second;
    if (is_repeated && is_first)
      calls = store_.read_calls(effect.ticket.step());
    if (is_repeated && calls.keys().empty())
      continue;
    *(is_repeated ? calls.mutable_keys(static_cast<int>(effect.ticket.item())) : calls.add_keys()) =
        effect.message.key.value_or("");
    if (const auto& keyspace = effect.message.keyspace)
      calls.set_keyspace(*keyspace);
  }
  for (const auto& [position, calls] : by_step)
    if (!calls.keys().empty())
      store_.write_calls(position, calls);
}

void run_progress::carry_out(step_effect effect) {
  effect.message.actor = effect.target;
  effects_.set_wait(effect.wait);
  if (effect.kind == step_kind::send)
    return effects_.send(call_, std::move(effect.message));
  if (effect.kind == step_kind::publish)
    return effects_.publish(call_, std::move(effect.message));
  if (effect.kind == step_kind::perform) {
    effect_wire::Task task;
    *task.mutable_ticket() = std::move(effect.ticket);
    task.set_result_type(std::move(effect.result_type));
    if (effect.queue.empty())
      return effects_.publish(call_, std::move(effect.message), std::move(task));
    queue_wire::Task offered;
    *offered.mutable_event() = effects_.make_task(call_, std::move(effect.message), std::move(task));
    offered.set_priority(effect.priority);
    offered.set_group(std::move(effect.group));
    offered.set_is_suspect(effect.is_suspect);
    return offers_.offer(effect.queue, std::move(offered));
  }
  auto& how = effect.how;
  *how.mutable_ticket() = std::move(effect.ticket);
  how.set_awaits_end(effect.kind == step_kind::call);
  effects_.ask(call_, std::move(effect.message), std::move(how));
}

void run_progress::stop(const std::string& reason) {
  // The client can act on the error, so nothing has to be kept.
  if (is_new_ && effects_.is_for_client())
    throw rejection{reason};
  if (run_.status() != workflow_wire::RUNNING)
    return;
  run_.set_status(workflow_wire::STOPPED);
  run_.set_reason(reason.substr(0, limits::run_text_bytes_max));
}

void run_progress::set_aside_signals() {
  for (const auto& [arrival, signal] : store_.read_signals()) {
    store_.erase_signal(arrival, signal);
    if (std::ranges::contains(run_.discarded_signals(), signal.type()) || responses_.has_sender(arrival))
      continue;
    effect_wire::Letter unread;
    unread.set_type(signal.type());
    unread.set_body(signal.body());
    unread.set_reason("The run has ended without receiving this signal.");
    effects_.set_aside(call_, std::move(unread));
  }
}

void run_progress::end(workflow_wire::Status how, std::string text) {
  abandon_open_steps();
  run_.clear_finishing();
  if (run_.is_strict())
    set_aside_signals();
  responses_.reject_all(how, text);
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

void run_progress::answer_waiter(effect_wire::Letter letter) {
  const auto waiting = effect_rows::parse<effect_wire::Answer>(letter.body());
  const auto& ticket = waiting.ticket();
  using effect_wire::Outcome;
  const auto has_cancelled = waiting.outcome().kind() == Outcome::CANCELLED;
  auto outcome = make_outcome(Outcome::REJECTED, run_.reason());
  if (run_.status() == workflow_wire::COMPLETED)
    outcome = make_outcome(Outcome::OK, run_.result());
  else if (run_.status() == workflow_wire::CANCELLED && has_cancelled)
    outcome = make_outcome(Outcome::CANCELLED);
  else if (run_.status() != workflow_wire::FAILED)
    outcome.set_body(std::string{run_.status() == workflow_wire::CANCELLED ? "cancelled" : "terminated"} +
                     (run_.reason().empty() ? "" : ": " + run_.reason()));
  if (waiting.outcome().has_effect() && run_.call() == called_run_id(ticket, call_)) {
    outcome.set_was_interrupted(has_cancelled && run_.cancel_delivered());
    outcome.set_has_effect(run_.status() == workflow_wire::COMPLETED && !run_.cancel_delivered());
  }
  set_answer(letter, ticket, std::move(outcome));
  effects_.post(std::move(letter));
}

void run_progress::set_timer() {
  auto due_ms = std::min(replay_due_ms().value_or(UINT64_MAX), heartbeat_deadline_ms(store_));
  if (const auto* step = first_timeout())
    due_ms = std::min(due_ms, step->due_ms());
  if (retries_itself())
    due_ms = std::min(due_ms, now_ms_ + schedule_retry_ms);
  if (has_ended(run_))
    due_ms =
        run_.ended_ms() + (run_.retention_ms() != 0 ? run_.retention_ms()
                                                    : static_cast<std::uint64_t>(default_retention.count()));
  // Below this level, a step could get a timeout that no timer reaches.
  if (due_ms != UINT64_MAX && level_of(call_) >= run_control_level)
    due_ms = std::min(due_ms, now_ms_ + timer_delay_max_ms);
  const auto wake_ms = due_ms == UINT64_MAX ? 0 : due_ms;
  // An earlier timer stays, and sets the next one when it is due. A run that waits in a loop then rarely changes its timer.
  // That of an ended run erases it, and so must be exact.
  const auto wakes_earlier = !has_ended(run_) && now_ms_ < run_.wake_ms() && run_.wake_ms() < wake_ms;
  if (wake_ms == run_.wake_ms() || wakes_earlier)
    return;
  run_.set_wake_ms(wake_ms);
  if (wake_ms == 0)
    effects_.cancel(call_, run_timer);
  else
    effects_.schedule(call_, run_timer, static_cast<std::int64_t>(wake_ms),
                      {std::string{workflow_messages::wake}, {}});
}

void run_progress::cancel_timer() {
  if (run_.wake_ms() != 0)
    effects_.cancel(call_, run_timer);
  run_.clear_wake_ms();
}

}  // namespace quorate
