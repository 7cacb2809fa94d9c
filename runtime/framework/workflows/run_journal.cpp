// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/workflows/run_journal.hpp"

#include "actors/ensure.hpp"
#include "runtime/framework/workflows/step_kinds.hpp"
#include "runtime/framework/workflows/workflow_definition.hpp"

#include <algorithm>

namespace quorate {

run_journal::run_journal(const run_store& stored)
    : run_(stored.run()), pages_(stored.read_pages()), signals_(stored.read_signals()),
      open_started_(run_.started_size()) {
  entries_.reserve(run_.steps());
  for (const auto& page : pages_)
    add_page(page);
  add_page(run_.tail());
  for (const auto& step : run_.started())
    started_[step.position()].step = &step;
  ENSURE(entries_.size() == run_.steps(), "a run miscounts its steps");
}

void run_journal::add_page(const workflow_wire::Page& page) {
  for (const auto& step : page.steps())
    entries_.push_back(&step);
  for (const auto& step : page.ended())
    started_[step.position()].step = &step;
}

std::string_view run_journal::input() const {
  return pages_.empty() ? run_.tail().input() : pages_.front().input();
}

const workflow_wire::Step& run_journal::state_at(std::size_t position) const {
  if (position < entries_.size() && (!entry_at(position).is_started() || entry_at(position).cancelled()))
    return entry_at(position);
  const auto found = started_.find(static_cast<std::int64_t>(position));
  ENSURE(found != started_.end(), "a started step has no state");
  return *found->second.step;
}

void run_journal::add_started(std::size_t position, const workflow_wire::Step& step) {
  started_[static_cast<std::int64_t>(position)].step = &step;
  ++open_started_;
}

bool run_journal::has_started(subjects list, std::size_t end) const {
  return std::ranges::all_of(list, [&](std::int32_t subject) {
    return subject == signal_subject || (std::cmp_less(subject, end) && started_.contains(subject));
  });
}

bool run_journal::are_questions(subjects list) const {
  return std::ranges::all_of(list, [&](std::int32_t subject) {
    return subject != signal_subject && started_.at(subject).step->kind() == workflow_wire::Step::ASK;
  });
}

bool run_journal::are_seen(subjects list) const {
  return std::ranges::all_of(list, [&](std::int32_t subject) { return started_.at(subject).is_seen; });
}

std::size_t run_journal::see_ends(const workflow_wire::Step& wait) {
  std::size_t bytes = 0;
  for (std::uint32_t index = 0; const auto subject : wait.subjects()) {
    const auto is_shown = index++ == wait.winner() || wait.kind() == workflow_wire::Step::WAIT_ALL;
    if (!is_shown || subject == signal_subject)
      continue;
    auto& state = started_.at(subject);
    if (state.step->ended_ms() != 0 && !std::exchange(state.is_seen, true))
      bytes += state.step->outcomes(0).body().size();
  }
  return bytes;
}

bool run_journal::decide(workflow_wire::Step& wait) const {
  std::optional<std::pair<std::uint64_t, std::uint32_t>> first;  // an arrival and the index of its subject
  const auto offer = [&](std::uint64_t arrival, std::uint32_t index) {
    first = std::min(std::pair{arrival, index}, first.value_or(std::pair{arrival, index}));
  };
  for (std::uint32_t index = 0; const auto subject : wait.subjects()) {
    const auto* step = subject == signal_subject ? nullptr : started_.at(subject).step;
    if (step != nullptr && step->ended_ms() != 0)
      offer(step->arrival(), index);
    else if (wait.kind() == workflow_wire::Step::WAIT_ALL)
      return false;
    ++index;
  }
  for (auto signal = signals_.begin(); signal != signals_.end() && !wait.types().empty(); ++signal)
    if (const auto index = subject_of_signal(wait, signal->second.type())) {
      offer(signal->first, *index);
      break;
    }
  if (first)
    wait.set_winner(first->second);
  return first.has_value();
}

bool run_journal::take_signal(workflow_wire::Step& step, signal_map& taken) {
  const auto found = std::ranges::find_if(
      signals_, [&](const auto& one) { return std::ranges::count(step.types(), one.second.type()) > 0; });
  if (found == signals_.end())
    return false;
  auto& outcome = *step.add_outcomes();
  outcome.set_type(found->second.type());
  outcome.set_body(found->second.body());
  *step.mutable_caller() = found->second.caller();
  if (found->second.is_awaited())
    step.set_signal(found->first);
  taken.insert(signals_.extract(found));
  return true;
}

}  // namespace quorate
