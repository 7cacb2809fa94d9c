// SPDX-License-Identifier: BSD-3-Clause
// The rows of one run of a workflow.
#pragma once

#include "runtime/framework/effects/run_index.hpp"
#include "runtime/framework/effects/workflow_requests.hpp"
#include "runtime/framework/replicated/collection.hpp"

#include <map>
#include <utility>

namespace quorate {

/// How much a new step uses of its run's limit. One that is cancelled before it begins sends nothing.
[[nodiscard]] std::uint32_t counted_items(const workflow_wire::Step& step, std::uint32_t level);

/// Records in an open step's item what has been sent for it.
inline void note_sent(workflow_wire::Step::Item& item, const effect_wire::Ticket& ticket) {
  item.set_digest(ticket.digest());
  item.set_first_digest(ticket.first_digest());
}

/// An attempt that a queue has, and that the run no longer waits for.
struct ended_attempt {
  std::string queue;
  effect_wire::Ticket ticket;
};

[[nodiscard]] std::string_view queue_of(const workflow_wire::Step& step);

/// A run is one row, so that a short run's turn has one read and one write. Older steps move to pages, and waiting signals
/// and the early outcomes of an open step have rows of their own, so that no turn rewrites much.
/// Invariants: the Run counts its pages, steps, bytes and signals exactly. One index of the actor lists exactly the stopped runs,
/// and another those with `awaits_task`; run_index.hpp describes the third.
class run_store {
public:
  /// Reads the run with the call's key. `call` must outlive this object. \pre it has a key
  explicit run_store(const handler_call& call);

  [[nodiscard]] bool exists() const { return run_.id() != 0; }
  [[nodiscard]] workflow_wire::Run& run() { return run_; }
  [[nodiscard]] const workflow_wire::Run& run() const { return run_; }
  [[nodiscard]] const handler_call& call() const { return call_; }
  /// Returns the step in which the function waits, or null.
  [[nodiscard]] workflow_wire::Step* open_step();
  [[nodiscard]] const workflow_wire::Step* open_step() const;
  /// Returns that step or a started one. Null unless it is open.
  [[nodiscard]] workflow_wire::Step* open_step_at(std::uint32_t position);
  [[nodiscard]] const workflow_wire::Step* open_step_at(std::uint32_t position) const;
  [[nodiscard]] std::uint32_t position_of(const workflow_wire::Step& open) const;
  /// Calls `visit` with each open step, which it must not end.
  template <class Visit>
  void for_each_open_step(const Visit& visit) const {
    for (const auto& step : run_.started())
      visit(step);
    if (const auto* step = open_step())
      visit(*step);
  }
  /// Returns the item of an open step that the ticket names, whatever its attempt is. Null if it has none without an outcome.
  [[nodiscard]] const workflow_wire::Step::Item* open_item(const effect_wire::Ticket& ticket) const;
  /// Names the current attempt of that item.
  [[nodiscard]] effect_wire::Ticket ticket_of(const workflow_wire::Step& open, int item) const;
  /// Notes that the item's queue has to be told, if it has the current attempt. An outcome and the step's end do so too.
  void leave_queue(workflow_wire::Step& open, int item);
  [[nodiscard]] bool has_ended_attempts() const { return !ended_attempts_.empty(); }
  [[nodiscard]] std::vector<ended_attempt> take_ended_attempts() {
    return std::exchange(ended_attempts_, {});
  }

  /// The pages before the run's tail.
  [[nodiscard]] std::vector<workflow_wire::Page> read_pages() const;
  /// The waiting signals, by their order of arrival.
  [[nodiscard]] std::map<std::uint64_t, workflow_wire::Signal> read_signals() const;

  /// Replaces the journal with one that has only this input. \pre no step is open
  void begin_journal(std::string input);
  /// \pre the function waits in no step
  void add_step(workflow_wire::Step step);
  /// Records the outcome of one item of an open step, and ends the step if that was the last.
  void add_outcome(workflow_wire::Step& step, int item, effect_wire::Outcome outcome, std::uint64_t now_ms);
  /// Ends an open step, and the wait for it. Items without an outcome have timed out. `step` stays valid.
  void end_step(workflow_wire::Step& step, std::uint64_t now_ms);
  /// Opens an ended step again, with its failed items due now. \pre `ended` is a copy of a started step or of the last one
  void reopen_step(workflow_wire::Step ended, std::uint64_t now_ms);
  /// The runs that an open step calls. Empty if it has begun below `run_control_level`.
  [[nodiscard]] workflow_wire::Calls read_calls(std::uint32_t position) const;
  void write_calls(std::uint32_t position, const workflow_wire::Calls& calls);
  /// The last progress of an open task, or an empty text.
  [[nodiscard]] std::string read_progress(const workflow_wire::Step& step, int item) const;
  void write_progress(workflow_wire::Step& step, int item, std::string progress);
  [[nodiscard]] std::uint64_t next_arrival();
  /// Also ends a wait for it.
  void add_signal(std::uint64_t arrival, const workflow_wire::Signal& signal, std::uint64_t now_ms);
  void erase_signal(std::uint64_t number, const workflow_wire::Signal& signal);

  void save();
  /// Erases all rows of the run.
  void erase();

  /// The keys of the stopped runs of the call's actor.
  [[nodiscard]] static detail::collection stopped_index(const handler_call& call);
  /// Those of the runs that wait for a task.
  [[nodiscard]] static detail::collection task_index(const handler_call& call);

  /// One of the run's own maps.
  [[nodiscard]] detail::collection map_named(std::string_view name) const;

private:
  [[nodiscard]] std::string progress_key(const workflow_wire::Step& step, int item) const;
  void end_wait_for(std::uint32_t position, std::uint64_t now_ms);
  void turn_page();

  const handler_call& call_;
  detail::collection head_;
  workflow_wire::Run run_;
  std::optional<run_index::entry> indexed_;  ///< of the run as it is stored
  std::vector<ended_attempt> ended_attempts_;
};

}  // namespace quorate
