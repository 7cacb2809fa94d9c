// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/workflows/run_tasks.hpp"

#include "actors/limits.hpp"
#include "runtime/framework/host/command_effects.hpp"
#include "runtime/framework/workflows/run_replay.hpp"

#include <algorithm>

namespace quorate {

namespace {

using effect_wire::Outcome;

/// The pause between a task's attempts doubles up to this.
constexpr std::uint64_t task_pause_max_ms = 300'000;

std::uint64_t deadline_ms(const workflow_wire::Step& step, const workflow_wire::Step::Item& item) {
  const auto is_timed = step.heartbeat_ms() != 0 && item.beat_ms() != 0 && !item.has_again_ms();
  return is_timed ? item.beat_ms() + step.heartbeat_ms() : UINT64_MAX;
}

/// Returns null unless the run waits for this attempt of a task.
const workflow_wire::Step* step_of_attempt(const run_store& stored, const effect_wire::Ticket& ticket) {
  const auto* step = awaits_attempt(stored, ticket) ? stored.open_step_at(ticket.step()) : nullptr;
  return step != nullptr && step->kind() == workflow_wire::Step::PERFORM ? step : nullptr;
}

workflow_wire::Report report_on_task(const workflow_wire::Step* step) {
  workflow_wire::Report report;
  report.set_task_abandoned(step == nullptr);
  if (step != nullptr && step->cancel_requested())
    report.mutable_task()->set_cancelled(true);
  if (step != nullptr && step->heartbeat_ms() != 0)
    report.mutable_task()->set_heartbeat_ms(step->heartbeat_ms());
  return report;
}

/// Whether the task has gone back to its queue since it was claimed with this ticket.
bool is_superseded(const workflow_wire::Step::Item& item, const effect_wire::Ticket& ticket) {
  return ticket.claim() != 0 && ticket.claim() < item.claim();
}

void supersede(workflow_wire::Step::Item& item, const effect_wire::Ticket& ticket) {
  item.set_claim(ticket.claim() + 1);
  item.clear_beat_ms();
  item.clear_is_spared();
}

/// Takes the attempt from a handler that seems to hang, unless heartbeats say otherwise.
workflow_wire::Report end_overdue_attempt(run_store& stored, workflow_wire::Step& step,
                                          const workflow_wire::Extension::Heartbeat& beat,
                                          std::uint64_t now_ms) {
  const auto item = static_cast<int>(beat.ticket().item());
  auto& state = *step.mutable_items(item);
  if (state.is_deferred() || deadline_ms(step, state) != UINT64_MAX ||
      (state.beat_ms() != 0 && now_ms - std::min(now_ms, state.beat_ms()) < beat.overdue_ms())) {
    auto report = report_on_task(&step);
    report.mutable_task()->set_is_running(true);
    return report;
  }
  if (beat.counts_overdue() || step.cancel_requested()) {
    fail_attempt(stored, step, item, "The worker has not responded within its handler_timeout.", now_ms);
  } else {
    supersede(state, beat.ticket());
    repeat_attempt(stored, step, item, now_ms);
  }
  return report_on_task(nullptr);
}

}  // namespace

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

bool awaits_attempt(const run_store& stored, const effect_wire::Ticket& ticket) {
  const auto* item = stored.open_item(ticket);
  return item != nullptr && item->attempt() == ticket.attempt() && !item->has_again_ms();
}

void fail_attempt(run_store& stored, workflow_wire::Step& step, int item, const std::string& reason,
                  std::uint64_t now_ms) {
  auto& state = *step.mutable_items(item);
  step.set_last_failure(reason.substr(0, limits::run_text_bytes_max));
  stored.leave_queue(step, item);
  state.clear_is_deferred();
  state.clear_claim();
  state.clear_was_lost();
  state.set_attempt(state.attempt() + 1);
  state.clear_beat_ms();
  state.clear_is_spared();
  if (step.kind() != workflow_wire::Step::PERFORM)
    return state.set_again_ms(now_ms);
  if (step.cancel_requested())
    return stored.add_outcome(step, item, make_outcome(Outcome::CANCELLED), now_ms);
  if (state.attempt() >= step.attempts_max()) {
    Outcome last;
    last.set_kind(Outcome::FAILED);
    last.set_body(reason);
    return stored.add_outcome(step, item, std::move(last), now_ms);
  }
  auto pause_ms = step.pause_ms();
  if (pause_ms < task_pause_max_ms)
    pause_ms = std::min(pause_ms << std::min(state.attempt() - 1, 20U), task_pause_max_ms);
  state.set_again_ms(now_ms + std::min(pause_ms, timer_delay_max_ms));
}

void repeat_attempt(run_store& stored, workflow_wire::Step& step, int item, std::uint64_t now_ms) {
  stored.leave_queue(step, item);
  step.mutable_items(item)->clear_is_deferred();
  step.mutable_items(item)->set_again_ms(now_ms);
}

bool note_lost_attempt(run_store& stored, const effect_wire::Ticket& ticket, std::uint64_t now_ms) {
  const auto item = static_cast<int>(ticket.item());
  if (const auto* open = step_of_attempt(stored, ticket); open == nullptr || !open->items(item).is_queued())
    return false;
  auto& step = *stored.open_step_at(ticket.step());
  if (step.cancel_requested()) {
    stored.add_outcome(step, item, make_outcome(Outcome::CANCELLED), now_ms);
    return true;
  }
  const auto has_attempt_left = ticket.attempt() + 1 < step.attempts_max();
  fail_attempt(stored, step, item, "The worker has died, or has lost its connection.", now_ms);
  if (has_attempt_left)
    step.mutable_items(item)->set_was_lost(true);
  return true;
}

bool note_returned_attempt(run_store& stored, const effect_wire::Ticket& ticket, std::uint64_t now_ms) {
  const auto item = static_cast<int>(ticket.item());
  if (const auto* open = step_of_attempt(stored, ticket);
      open == nullptr || !open->items(item).is_queued() || is_superseded(open->items(item), ticket))
    return false;
  auto& step = *stored.open_step_at(ticket.step());
  supersede(*step.mutable_items(item), ticket);
  if (step.cancel_requested())
    stored.add_outcome(step, item, make_outcome(Outcome::CANCELLED), now_ms);
  return true;
}

workflow_wire::Report check_task(const run_store& stored, const effect_wire::Ticket& ticket) {
  const auto* step = step_of_attempt(stored, ticket);
  auto report = report_on_task(step);
  if (step == nullptr)
    return report;
  const auto item = static_cast<int>(ticket.item());
  const auto& state = step->items(item);
  // The heartbeats may be those of a worker that has returned the task, of which the run has yet to hear.
  const auto is_reclaimed = state.claim() != 0 && state.claim() < ticket.claim();
  if (state.is_deferred() || (deadline_ms(*step, state) != UINT64_MAX && !is_reclaimed))
    report.mutable_task()->set_is_running(true);
  if (state.has_progress())
    report.mutable_task()->set_progress(stored.read_progress(*step, item));
  return report;
}

workflow_wire::Report record_heartbeat(run_store& stored, const workflow_wire::Extension::Heartbeat& beat,
                                       std::uint64_t now_ms) {
  if (beat.progress().size() > limits::task_progress_bytes_max)
    throw rejection{"The progress of a task may have 4 KiB."};
  if (step_of_attempt(stored, beat.ticket()) == nullptr)
    return report_on_task(nullptr);
  auto& step = *stored.open_step_at(beat.ticket().step());
  const auto item = static_cast<int>(beat.ticket().item());
  auto& state = *step.mutable_items(item);
  if (level_of(stored.call()) >= task_queues_level) {
    // A deferral is a result of the worker's part, and so counts like one.
    if (is_superseded(state, beat.ticket()) && !beat.defers() && !state.is_deferred())
      return report_on_task(nullptr);
    if (beat.overdue_ms() != 0)
      return end_overdue_attempt(stored, step, beat, now_ms);
    state.set_claim(std::max(state.claim(), beat.ticket().claim()));
    if (beat.defers()) {
      state.set_is_deferred(true);
      stored.leave_queue(step, item);
    }
  }
  state.set_beat_ms(now_ms);
  state.clear_is_spared();
  if (beat.has_progress())
    stored.write_progress(step, item, beat.progress());
  return report_on_task(&step);
}

std::uint64_t heartbeat_deadline_ms(const run_store& stored) {
  auto first_ms = UINT64_MAX;
  stored.for_each_open_step([&](const workflow_wire::Step& step) {
    for (const auto& item : step.items())
      first_ms = std::min(first_ms, deadline_ms(step, item));
  });
  return first_ms;
}

void fail_silent_attempts(run_store& stored, std::uint64_t now_ms) {
  std::vector<std::pair<std::uint32_t, int>> silent;
  stored.for_each_open_step([&](const workflow_wire::Step& step) {
    for (int item = 0; item < step.items_size(); ++item)
      if (deadline_ms(step, step.items(item)) <= now_ms)
        silent.emplace_back(stored.position_of(step), item);
  });
  for (const auto& [position, item] : silent) {
    auto& step = *stored.open_step_at(position);
    auto& state = *step.mutable_items(item);
    // The group may have been unable to take heartbeats too.
    if (now_ms > deadline_ms(step, state) + heartbeat_lateness_max_ms && !state.is_spared()) {
      state.set_is_spared(true);
      state.set_beat_ms(now_ms);
    } else {
      fail_attempt(stored, step, item, "The worker has sent no heartbeat in time.", now_ms);
    }
  }
}

bool is_unserved(const workflow_wire::Step::Item& item) {
  return !item.done() && (item.attempt() == 0 || item.is_queued()) && item.beat_ms() == 0;
}

std::uint64_t unserved_tasks(const workflow_wire::Step& step) {
  if (step.kind() != workflow_wire::Step::PERFORM)
    return 0;
  return static_cast<std::uint64_t>(std::ranges::count_if(step.items(), &is_unserved));
}

const workflow_wire::Step* oldest_unserved_task(const run_store& stored) {
  const workflow_wire::Step* oldest = nullptr;
  stored.for_each_open_step([&](const workflow_wire::Step& step) {
    if (oldest == nullptr && unserved_tasks(step) > 0)
      oldest = &step;
  });
  return oldest;
}

}  // namespace quorate
