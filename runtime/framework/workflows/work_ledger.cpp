// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/workflows/work_ledger.hpp"

#include "runtime/framework/workflows/step_kinds.hpp"

#include <algorithm>

namespace quorate {

namespace {

bool has_failed(const workflow_wire::Step& step) {
  return has_messages(step) && std::ranges::any_of(step.outcomes(), [](const effect_wire::Outcome& outcome) {
           return outcome.kind() != effect_wire::Outcome::OK;
         });
}

/// A task keeps its ID. A question that has timed out may have been executed, and a call would get the same result.
bool can_repeat(const workflow_wire::Step& step) {
  return step.kind() == workflow_wire::Step::PERFORM ||
         (step.kind() == workflow_wire::Step::ASK &&
          !std::ranges::contains(step.outcomes(), effect_wire::Outcome::TIMED_OUT,
                                 &effect_wire::Outcome::kind));
}

}  // namespace

void work_ledger::pass(std::uint32_t position, const workflow_wire::Step& step) {
  if (can_wait(step))
    last_wait_ = position;
  if (step.cancelled()) {
    interrupted_at_ = position;
    // The exception destroys the results that the function holds.
    for (auto& one : groups_)
      one.state.is_examined = true;
  } else if (step.is_started() && has_messages(step)) {
    started_.push_back(position);
  } else if (step.kind() == workflow_wire::Step::CANCEL) {
    cancelled_.insert(static_cast<std::uint32_t>(step.subjects(0)));
  } else if (is_wait(step)) {
    std::vector<std::uint32_t> shown;
    for (std::uint32_t index = 0; const auto subject : step.subjects())
      if ((index++ == step.winner() || step.kind() == workflow_wire::Step::WAIT_ALL) &&
          subject != signal_subject)
        shown.push_back(static_cast<std::uint32_t>(subject));
    std::erase_if(shown, [&](std::uint32_t one) {
      return group_of_.contains(one) || !has_failed(journal_.state_at(one));
    });
    add_failures(position, shown);
  } else if (has_failed(step)) {
    add_failures(position, {position});
  }
}

void work_ledger::add_failures(std::uint32_t shown_at, const std::vector<std::uint32_t>& positions) {
  if (positions.empty())
    return;
  auto& added = groups_.emplace_back(group{{positions.front()}, positions, shown_at});
  added.state.is_examined =
      std::ranges::all_of(positions, [&](std::uint32_t one) { return cancelled_.contains(one); });
  for (const auto position : positions)
    group_of_[position] = &added;
}

std::shared_ptr<step_failure> work_ledger::hand_out(std::uint32_t position) {
  const auto found = group_of_.find(position);
  if (found == group_of_.end())
    return nullptr;
  auto& failures = *found->second;
  auto shared = failures.results ? failures.results->lock() : nullptr;
  // It only counts the results. This object owns the state, and outlives them.
  if (!shared)
    shared = {&failures.state, [](step_failure*) {}};
  failures.results = shared;
  return shared;
}

bool work_ledger::is_owed(std::uint32_t position) const {
  const auto& step = journal_.state_at(position);
  return !cancelled_.contains(position) && position >= interrupted_at_ &&
         (step.kind() != workflow_wire::Step::CALL || step.cancels_abandoned());
}

work_ledger::oversight work_ledger::describe(std::uint32_t position, std::uint32_t steps) const {
  const auto found = group_of_.find(position);
  auto repeats = found != group_of_.end() ? found->second->positions : std::vector{position};
  if (!std::ranges::all_of(
          repeats, [&](std::uint32_t one) { return one < steps && can_repeat(journal_.state_at(one)); }))
    return {position};
  if (found == group_of_.end())
    return {position, repeats};
  const auto shown_at = found->second->shown_at;
  // A new wait has no entry yet.
  if (shown_at + 1 < steps ||
      (shown_at < steps && journal_.entry_at(shown_at).kind() == workflow_wire::Step::WAIT_FIRST))
    return {position};
  if (shown_at != position && shown_at < steps)
    repeats.push_back(shown_at);
  return {position, repeats};
}

std::optional<work_ledger::oversight> work_ledger::dropped_failure(std::uint32_t steps) const {
  for (const auto& one : groups_)
    if (!one.state.is_examined && one.results && one.results->expired())
      return describe(one.state.position, steps);
  return std::nullopt;
}

std::optional<work_ledger::oversight> work_ledger::any_failure(std::uint32_t steps) const {
  for (const auto& one : groups_)
    if (!one.state.is_examined && (one.results || is_owed(one.state.position)))
      return describe(one.state.position, steps);
  for (const auto position : started_)
    if (!group_of_.contains(position) && is_owed(position) && has_failed(journal_.state_at(position)))
      return describe(position, steps);
  return std::nullopt;
}

std::vector<std::uint32_t> work_ledger::open_work(bool gives_up) const {
  std::vector<std::uint32_t> open;
  for (const auto position : started_) {
    const auto& step = journal_.state_at(position);
    // No question can be taken back.
    if (step.ended_ms() == 0 && (step.kind() == workflow_wire::Step::ASK
                                     ? !cancelled_.contains(position)
                                     : is_owed(position) && (!gives_up || position >= last_wait_)))
      open.push_back(position);
  }
  return open;
}

std::vector<std::uint32_t> work_ledger::ignored() const {
  std::vector<std::uint32_t> positions;
  std::ranges::copy_if(started_, std::back_inserter(positions),
                       [&](std::uint32_t one) { return cancelled_.contains(one); });
  for (const auto& one : groups_)
    if (one.state.is_ignored)
      positions.append_range(one.positions);
  return positions;
}

}  // namespace quorate
