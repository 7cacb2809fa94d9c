// SPDX-License-Identifier: BSD-3-Clause
// The rows of one run of a workflow.
// Internal header: it may change in any release.
#pragma once

#include "runtime/framework/effects/workflow_requests.hpp"
#include "runtime/framework/replicated/collection.hpp"

#include <map>

namespace quorate {

/// A run is one row, so that a short run's turn has one read and one write. Older steps move to pages, and waiting signals
/// and the early outcomes of an open step have rows of their own, so that no turn rewrites much.
/// Invariants: the Run counts its pages, steps, bytes and signals exactly. The actor's index lists exactly the stopped runs.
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
  void add_signal(const workflow_wire::Signal& signal);
  void erase_signal(std::uint64_t number, const workflow_wire::Signal& signal);

  void save();

  /// The keys of the stopped runs of the call's actor.
  [[nodiscard]] static detail::collection stopped_index(const handler_call& call);

private:
  [[nodiscard]] detail::collection map_named(std::string_view name) const;
  void turn_page();

  const handler_call& call_;
  detail::collection head_;
  workflow_wire::Run run_;
  bool was_stopped_ = false;
};

}  // namespace quorate
