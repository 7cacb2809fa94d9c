// SPDX-License-Identifier: BSD-3-Clause
// The rows of one run of a workflow.
// Internal header: it may change in any release.
#pragma once

#include "runtime/framework/effects/workflow_requests.hpp"
#include "runtime/framework/replicated/collection.hpp"

#include <map>

namespace quorate {

/// How much a new step uses of its run's limit. One that is cancelled before it begins sends nothing.
[[nodiscard]] std::uint32_t counted_items(const workflow_wire::Step& step, std::uint32_t level);

/// A run is one row, so that a short run's turn has one read and one write. Older steps move to pages, and waiting signals
/// and the early outcomes of an open step have rows of their own, so that no turn rewrites much.
/// Invariants: the Run counts its pages, steps, bytes and signals exactly. One index of the actor lists exactly the stopped runs,
/// and another those with `awaits_task`.
class run_store {
public:
  /// Reads the run with the call's key. `call` must outlive this object. \pre it has a key
  explicit run_store(const handler_call& call);

  [[nodiscard]] bool exists() const { return run_.id() != 0; }
  [[nodiscard]] workflow_wire::Run& run() { return run_; }
  [[nodiscard]] const workflow_wire::Run& run() const { return run_; }
  [[nodiscard]] const handler_call& call() const { return call_; }
  /// Returns null if no step is open.
  [[nodiscard]] workflow_wire::Step* open_step();
  [[nodiscard]] const workflow_wire::Step* open_step() const;
  /// Returns the item of the open step that the ticket names, whatever its attempt is. Null if it has none without an outcome.
  [[nodiscard]] const workflow_wire::Step::Item* open_item(const effect_wire::Ticket& ticket) const;
  /// The pages before the run's tail.
  [[nodiscard]] std::vector<workflow_wire::Page> read_pages() const;
  /// The waiting signals, by their order of arrival.
  [[nodiscard]] std::map<std::uint64_t, workflow_wire::Signal> read_signals() const;

  /// Replaces the journal with one that has only this input. \pre no step is open
  void begin_journal(std::string input);
  /// \pre no step is open
  void add_step(workflow_wire::Step step);
  /// Records the outcome of one item of the open step, and ends the step if that was the last.
  void add_outcome(int item, effect_wire::Outcome outcome, std::uint64_t now_ms);
  /// Ends the open step. Items without an outcome have timed out.
  void end_step(std::uint64_t now_ms);
  /// The runs that the open step calls. Empty if it has begun below `run_control_level`.
  [[nodiscard]] workflow_wire::Calls read_calls() const;
  void write_calls(const workflow_wire::Calls& calls);
  void add_signal(const workflow_wire::Signal& signal);
  void erase_signal(std::uint64_t number, const workflow_wire::Signal& signal);

  void save();

  /// The keys of the stopped runs of the call's actor.
  [[nodiscard]] static detail::collection stopped_index(const handler_call& call);
  /// Those of the runs that wait for a task.
  [[nodiscard]] static detail::collection task_index(const handler_call& call);

private:
  [[nodiscard]] detail::collection map_named(std::string_view name) const;
  void turn_page();

  const handler_call& call_;
  detail::collection head_;
  workflow_wire::Run run_;
  bool was_stopped_ = false;
};

}  // namespace quorate
