// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/workflows/run_store.hpp"

#include "runtime/framework/effects/effect_rows.hpp"
#include "runtime/framework/workflows/step_digest.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

/// The steps in the run's own row move to a page when they exceed this.
constexpr std::size_t tail_bytes_max = std::size_t{8} << 10;

std::string number_key(std::int64_t number) {
  return ordered_key(static_cast<std::uint64_t>(number));
}

bool has_messages(const workflow_wire::Step& step) {
  return step.kind() != workflow_wire::Step::RECEIVE && step.kind() != workflow_wire::Step::SLEEP;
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

run_store::run_store(const handler_call& call)
    : call_(call), head_(detail::collection::of_entity(call, detail::collection::kind::value, "run")),
      run_(effect_rows::parse<workflow_wire::Run>(head_.get({}).value_or(""))),
      was_stopped_(run_.status() == workflow_wire::STOPPED) {}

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

const workflow_wire::Step::Item* run_store::open_item(const effect_wire::Ticket& ticket) const {
  const auto* step = open_step();
  if (step == nullptr || ticket.run() != run_.id() || ticket.step() != run_.steps() - 1 ||
      ticket.item() >= step->count())
    return nullptr;
  const auto& item = step->items(static_cast<int>(ticket.item()));
  return item.done() || ticket.digest() != item.digest() ? nullptr : &item;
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
  ENSURE(open_step() == nullptr, "a journal is replaced while a step is open");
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
  *run_.mutable_tail()->add_steps() = std::move(step);
}

void run_store::add_outcome(int item, effect_wire::Outcome outcome, std::uint64_t now_ms) {
  auto* step = open_step();
  ENSURE(step != nullptr && item < step->items_size() && !step->items(item).done(),
         "an outcome is recorded twice, or for no step");
  run_.set_bytes(run_.bytes() + outcome.body().size());
  if (std::ranges::count(step->items(), false, &workflow_wire::Step::Item::done) > 1) {
    map_named("outcomes").put(number_key(item), outcome.SerializeAsString());
    step->mutable_items(item)->set_done(true);
    step->mutable_items(item)->clear_again_ms();
    return;
  }
  end_step(now_ms);
  *step->mutable_outcomes(item) = std::move(outcome);
}

void run_store::end_step(std::uint64_t now_ms) {
  auto* step = open_step();
  ENSURE(step != nullptr && now_ms != 0, "no step is open, or it ends without a time");
  for (int item = 0; item < step->items_size(); ++item) {
    auto& outcome = *step->add_outcomes();
    outcome.set_kind(effect_wire::Outcome::TIMED_OUT);
    if (!step->items(item).done())
      continue;
    const auto rows = map_named("outcomes");
    const auto row = rows.get(number_key(item));
    ENSURE(row, "an outcome of a run's open step is missing");
    outcome = effect_rows::parse<effect_wire::Outcome>(*row);
    rows.erase(number_key(item));
  }
  if (has_messages(*step) && level_of(call_) >= step_digests_level)
    for (const auto& item : step->items())
      step->set_digest(step_digest(step->digest(), item.digest()));
  if (step->kind() == workflow_wire::Step::CALL && level_of(call_) >= run_control_level)
    map_named("calls").erase(number_key(run_.steps() - 1));
  step->clear_items();
  step->set_ended_ms(now_ms);
}

workflow_wire::Calls run_store::read_calls() const {
  return effect_rows::parse<workflow_wire::Calls>(
      map_named("calls").get(number_key(run_.steps() - 1)).value_or(""));
}

void run_store::write_calls(const workflow_wire::Calls& calls) {
  ENSURE(open_step() != nullptr, "a run records calls without an open step");
  map_named("calls").put(number_key(run_.steps() - 1), calls.SerializeAsString());
}

void run_store::add_signal(const workflow_wire::Signal& signal) {
  map_named("signals").put(ordered_key(run_.signal_next()), signal.SerializeAsString());
  run_.set_signal_next(run_.signal_next() + 1);
  run_.set_signals(run_.signals() + 1);
  run_.set_signal_bytes(run_.signal_bytes() + signal.body().size());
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
  ENSURE(exists(), "a run without an ID is saved");
  const auto* open = open_step();
  const auto awaits_task =
      open != nullptr && open->kind() == workflow_wire::Step::PERFORM && level_of(call_) >= run_control_level;
  update_index(task_index, call_, run_.awaits_task(), awaits_task);
  run_.set_awaits_task(awaits_task);
  if (run_.tail().ByteSizeLong() > tail_bytes_max + (open != nullptr ? open->ByteSizeLong() : 0))
    turn_page();
  head_.put({}, run_.SerializeAsString());
  const auto is_stopped = run_.status() == workflow_wire::STOPPED;
  update_index(stopped_index, call_, std::exchange(was_stopped_, is_stopped), is_stopped);
}

}  // namespace quorate
