// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/workflows/run_store.hpp"

#include "runtime/framework/effects/effect_rows.hpp"
#include "runtime/framework/queues/queue_requests.hpp"
#include "runtime/framework/workflows/step_digest.hpp"
#include "runtime/framework/workflows/step_kinds.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

/// The steps in the run's own row move to a page when they exceed this.
constexpr std::size_t tail_bytes_max = std::size_t{8} << 10;

std::string number_key(std::int64_t number) {
  return ordered_key(static_cast<std::uint64_t>(number));
}

/// Returns what the journal has in place of a started step.
workflow_wire::Step entry_of(const workflow_wire::Step& started) {
  workflow_wire::Step entry;
  entry.set_kind(started.kind());
  entry.set_target(started.target());
  *entry.mutable_types() = started.types();
  entry.set_count(started.count());
  entry.set_is_started(true);
  entry.set_ended_ms(started.began_ms());
  return entry;
}

void update_index(detail::collection (*index)(const handler_call&), const handler_call& call, bool was_listed,
                  bool is_listed) {
  if (is_listed && !was_listed)
    index(call).put(call.key.value(), {});
  else if (was_listed && !is_listed)
    index(call).erase(call.key.value());
}

}  // namespace

std::uint32_t counted_items(const workflow_wire::Step& step, std::uint32_t level) {
  return step.cancelled() && level >= run_control_level ? 1 : step.count();
}

std::string_view queue_of(const workflow_wire::Step& step) {
  return queue_name(step.types(0), step.queue());
}

run_store::run_store(const handler_call& call)
    : call_(call), head_(detail::collection::of_entity(call, detail::collection::kind::value, run_value)),
      run_(effect_rows::parse<workflow_wire::Run>(head_.get({}).value_or(""))),
      indexed_(run_index::entry_of(run_)) {}

detail::collection run_store::map_named(std::string_view name) const {
  return detail::collection::of_entity(call_, detail::collection::kind::map, name);
}

detail::collection run_store::stopped_index(const handler_call& call) {
  return {call, detail::collection::kind::map, stopped_runs_map};
}

detail::collection run_store::task_index(const handler_call& call) {
  return {call, detail::collection::kind::map, task_runs_map};
}

const workflow_wire::Step* run_store::open_step() const {
  const auto& steps = run_.tail().steps();
  return steps.empty() || steps.rbegin()->ended_ms() != 0 ? nullptr : &*steps.rbegin();
}

workflow_wire::Step* run_store::open_step() {
  return std::as_const(*this).open_step() == nullptr ? nullptr
                                                     : &*run_.mutable_tail()->mutable_steps()->rbegin();
}

const workflow_wire::Step* run_store::open_step_at(std::uint32_t position) const {
  const auto found = std::ranges::lower_bound(run_.started(), position, {}, &workflow_wire::Step::position);
  if (found != run_.started().end() && found->position() == position)
    return &*found;
  return position == run_.steps() - 1 ? open_step() : nullptr;
}

workflow_wire::Step* run_store::open_step_at(std::uint32_t position) {
  // NOLINTNEXTLINE(cppcoreguidelines-pro-type-const-cast): it is a part of `run_`
  return const_cast<workflow_wire::Step*>(std::as_const(*this).open_step_at(position));
}

std::uint32_t run_store::position_of(const workflow_wire::Step& open) const {
  return open.is_started() ? open.position() : run_.steps() - 1;
}

const workflow_wire::Step::Item* run_store::open_item(const effect_wire::Ticket& ticket) const {
  const auto* step = open_step_at(ticket.step());
  if (step == nullptr || ticket.run() != run_.id() ||
      ticket.item() >= static_cast<std::uint32_t>(step->items_size()))
    return nullptr;
  const auto& item = step->items(static_cast<int>(ticket.item()));
  return item.done() || ticket.digest() != item.digest() ? nullptr : &item;
}

effect_wire::Ticket run_store::ticket_of(const workflow_wire::Step& open, int item) const {
  effect_wire::Ticket ticket;
  ticket.set_run(run_.id());
  ticket.set_step(position_of(open));
  ticket.set_item(static_cast<std::uint32_t>(item));
  ticket.set_attempt(open.items(item).attempt());
  ticket.set_digest(open.items(item).digest());
  ticket.set_first_digest(open.items(item).first_digest());
  return ticket;
}

void run_store::leave_queue(workflow_wire::Step& open, int item) {
  if (!open.items(item).is_queued())
    return;
  open.mutable_items(item)->clear_is_queued();
  ended_attempts_.push_back({std::string{queue_of(open)}, ticket_of(open, item)});
}

std::vector<workflow_wire::Page> run_store::read_pages() const {
  std::vector<workflow_wire::Page> pages;
  for (std::uint32_t number = 0; number < run_.pages(); ++number) {
    const auto row = map_named("pages").get(number_key(number));
    ENSURE(row, "a page of a run's journal is missing");
    pages.push_back(effect_rows::parse<workflow_wire::Page>(*row));
  }
  return pages;
}

std::map<std::uint64_t, workflow_wire::Signal> run_store::read_signals() const {
  std::map<std::uint64_t, workflow_wire::Signal> signals;
  if (run_.signals() > 0)
    for (const auto& [key, row] : map_named("signals").scan({}, {}, {}, SIZE_MAX, false))
      signals.emplace(effect_rows::number_in(key), effect_rows::parse<workflow_wire::Signal>(row));
  ENSURE(signals.size() == run_.signals(), "a run miscounts its waiting signals");
  return signals;
}

void run_store::begin_journal(std::string input) {
  ENSURE(open_step() == nullptr && run_.started().empty(), "a journal is replaced while a step is open");
  for (std::uint32_t number = 0; number < run_.pages(); ++number)
    map_named("pages").erase(number_key(number));
  run_.set_bytes(input.size());
  run_.clear_pages();
  run_.clear_steps();
  run_.clear_items();
  run_.clear_tail();
  run_.mutable_tail()->set_input(std::move(input));
}

void run_store::add_step(workflow_wire::Step step) {
  ENSURE(open_step() == nullptr, "a run begins a step while another is open");
  run_.set_steps(run_.steps() + 1);
  run_.set_items(run_.items() + counted_items(step, level_of(call_)));
  ENSURE(run_.items() <= (run_.cancel_delivered() ? limits::cancelled_run_steps_max : limits::run_steps_max),
         "a run has more steps than its limit");
  for (const auto& outcome : step.outcomes())
    run_.set_bytes(run_.bytes() + outcome.body().size());
  run_.set_bytes(run_.bytes() + sizeof(std::uint16_t) * static_cast<std::size_t>(step.subjects_size()));
  if (!step.is_started() || step.cancelled()) {
    *run_.mutable_tail()->add_steps() = std::move(step);
    return;
  }
  *run_.mutable_tail()->add_steps() = entry_of(step);
  step.set_position(run_.steps() - 1);
  *run_.add_started() = std::move(step);
}

void run_store::add_outcome(workflow_wire::Step& step, int item, effect_wire::Outcome outcome,
                            std::uint64_t now_ms) {
  ENSURE(item < step.items_size() && !step.items(item).done(),
         "an outcome is recorded twice, or for no step");
  run_.set_bytes(run_.bytes() + outcome.body().size());
  leave_queue(step, item);
  if (std::ranges::count(step.items(), false, &workflow_wire::Step::Item::done) > 1) {
    map_named("outcomes").put(number_key(item), outcome.SerializeAsString());
    step.mutable_items(item)->set_done(true);
    step.mutable_items(item)->clear_again_ms();
    step.mutable_items(item)->clear_beat_ms();
    step.mutable_items(item)->clear_claim();
    return;
  }
  end_step(step, now_ms);
  *step.mutable_outcomes(item) = std::move(outcome);
}

void run_store::end_step(workflow_wire::Step& step, std::uint64_t now_ms) {
  ENSURE(step.ended_ms() == 0 && now_ms != 0, "a step ends twice, or without a time");
  for (int item = 0; item < step.items_size(); ++item) {
    leave_queue(step, item);
    auto& outcome = *step.add_outcomes();
    outcome.set_kind(effect_wire::Outcome::TIMED_OUT);
    if (step.items(item).has_progress())
      map_named("progress").erase(progress_key(step, item));
    if (!step.items(item).done())
      continue;
    const auto rows = map_named("outcomes");
    const auto row = rows.get(number_key(item));
    ENSURE(row, "an outcome of a run's open step is missing");
    outcome = effect_rows::parse<effect_wire::Outcome>(*row);
    rows.erase(number_key(item));
  }
  if (has_messages(step) && level_of(call_) >= step_digests_level && !step.is_repeated())
    for (const auto& item : step.items())
      step.set_digest(step_digest(step.digest(), item.digest()));
  if (step.kind() == workflow_wire::Step::CALL && level_of(call_) >= run_control_level)
    map_named("calls").erase(number_key(position_of(step)));
  step.clear_items();
  step.set_ended_ms(now_ms);
  if (!step.is_started())
    return;
  step.set_arrival(next_arrival());
  auto& started = *run_.mutable_started();
  const auto index =
      std::find(started.pointer_begin(), started.pointer_end(), &step) - started.pointer_begin();
  workflow_wire::Step* owned = nullptr;
  started.ExtractSubrange(static_cast<int>(index), 1, &owned);
  run_.mutable_tail()->mutable_ended()->AddAllocated(owned);
  end_wait_for(step.position(), now_ms);
}

void run_store::reopen_step(workflow_wire::Step ended, std::uint64_t now_ms) {
  for (std::int64_t number = 0; const auto& outcome : ended.outcomes()) {
    auto& item = *ended.add_items();
    item.set_done(outcome.kind() == effect_wire::Outcome::OK);
    if (item.done())
      map_named("outcomes").put(number_key(number), outcome.SerializeAsString());
    else
      item.set_again_ms(now_ms);
    ++number;
  }
  if (ended.due_ms() != 0)
    ended.set_due_ms(now_ms + ended.due_ms() - ended.began_ms());
  ended.set_began_ms(now_ms);
  ended.set_is_repeated(true);
  ended.clear_outcomes();
  ended.clear_ended_ms();
  ended.clear_digest();
  // A later state of a started step replaces the earlier one in the journal.
  if (ended.is_started()) {
    auto& started = *run_.mutable_started();
    *started.Add() = std::move(ended);
    std::sort(started.pointer_begin(), started.pointer_end(),
              [](const auto* left, const auto* right) { return left->position() < right->position(); });
    return;
  }
  while (run_.tail().steps().empty()) {
    auto page = read_pages().back();
    page.MergeFrom(run_.tail());
    *run_.mutable_tail() = std::move(page);
    run_.set_pages(run_.pages() - 1);
    map_named("pages").erase(number_key(run_.pages()));
  }
  *run_.mutable_tail()->mutable_steps()->rbegin() = std::move(ended);
}

void run_store::end_wait_for(std::uint32_t position, std::uint64_t now_ms) {
  auto* wait = open_step();
  if (wait == nullptr)
    return;
  const auto& subjects = wait->subjects();
  const auto found = std::ranges::find(subjects, static_cast<std::int32_t>(position));
  const auto is_open = [&](std::int32_t other) {
    return open_step_at(static_cast<std::uint32_t>(other)) != nullptr;
  };
  if (found == subjects.end() ||
      (wait->kind() == workflow_wire::Step::WAIT_ALL && std::ranges::any_of(subjects, is_open)))
    return;
  wait->set_winner(static_cast<std::uint32_t>(found - subjects.begin()));
  wait->set_ended_ms(now_ms);
}

workflow_wire::Calls run_store::read_calls(std::uint32_t position) const {
  return effect_rows::parse<workflow_wire::Calls>(map_named("calls").get(number_key(position)).value_or(""));
}

void run_store::write_calls(std::uint32_t position, const workflow_wire::Calls& calls) {
  map_named("calls").put(number_key(position), calls.SerializeAsString());
}

std::string run_store::progress_key(const workflow_wire::Step& step, int item) const {
  return number_key(position_of(step)) + number_key(item);
}

std::string run_store::read_progress(const workflow_wire::Step& step, int item) const {
  return step.items(item).has_progress() ? map_named("progress").get(progress_key(step, item)).value_or("")
                                         : "";
}

void run_store::write_progress(workflow_wire::Step& step, int item, std::string progress) {
  step.mutable_items(item)->set_has_progress(true);
  map_named("progress").put(progress_key(step, item), std::move(progress));
}

std::uint64_t run_store::next_arrival() {
  run_.set_arrivals(run_.arrivals() + 1);
  return run_.arrivals() - 1;
}

void run_store::add_signal(std::uint64_t arrival, const workflow_wire::Signal& signal, std::uint64_t now_ms) {
  map_named("signals").put(ordered_key(arrival), signal.SerializeAsString());
  run_.set_signals(run_.signals() + 1);
  run_.set_signal_bytes(run_.signal_bytes() + signal.body().size());
  auto* wait = open_step();
  if (const auto winner = wait != nullptr ? subject_of_signal(*wait, signal.type()) : std::nullopt) {
    wait->set_winner(*winner);
    wait->set_ended_ms(now_ms);
  }
}

void run_store::erase_signal(std::uint64_t number, const workflow_wire::Signal& signal) {
  ENSURE(run_.signals() > 0 && run_.signal_bytes() >= signal.body().size(),
         "a run does not count one of its signals");
  map_named("signals").erase(ordered_key(number));
  run_.set_signals(run_.signals() - 1);
  run_.set_signal_bytes(run_.signal_bytes() - signal.body().size());
}

void run_store::turn_page() {
  workflow_wire::Page page;
  page.Swap(run_.mutable_tail());
  if (!page.steps().empty() && page.steps().rbegin()->ended_ms() == 0)
    run_.mutable_tail()->mutable_steps()->AddAllocated(page.mutable_steps()->ReleaseLast());
  map_named("pages").put(number_key(run_.pages()), page.SerializeAsString());
  run_.set_pages(run_.pages() + 1);
}

void run_store::save() {
  ENSURE(exists() && ended_attempts_.empty(), "a run is saved without an ID, or before its queues are told");
  const auto* open = open_step();
  auto awaits_task = false;
  if (level_of(call_) >= run_control_level)
    for_each_open_step(
        [&](const auto& step) { awaits_task = awaits_task || step.kind() == workflow_wire::Step::PERFORM; });
  update_index(task_index, call_, run_.awaits_task(), awaits_task);
  run_.set_awaits_task(awaits_task);
  if (run_.tail().ByteSizeLong() > tail_bytes_max + (open != nullptr ? open->ByteSizeLong() : 0))
    turn_page();
  head_.put({}, run_.SerializeAsString());
  const auto before = std::exchange(indexed_, run_index::entry_of(run_));
  update_index(stopped_index, call_, before && before->status == workflow_wire::STOPPED,
               run_.status() == workflow_wire::STOPPED);
  run_index::update(call_, before, indexed_);
}

void run_store::erase() {
  ENSURE(exists() && has_ended(run_), "a run is erased before its end");
  run_index::update(call_, std::exchange(indexed_, std::nullopt), std::nullopt);
  detail::collection::clear_entity(call_);
}

}  // namespace quorate
