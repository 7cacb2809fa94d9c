// SPDX-License-Identifier: BSD-3-Clause
// A run's messages to the queues of its tasks.
#pragma once

#include "runtime/framework/host/command_effects.hpp"
#include "runtime/framework/queues/queue_requests.hpp"
#include "runtime/framework/workflows/run_store.hpp"

namespace quorate {

/// Lives for one turn.
/// Invariants: each offer is followed by one `done`. That precedes any later offer, which may be of the same attempt.
class task_offers {
public:
  task_offers(command_effects& effects, run_store& store) : effects_(effects), store_(store) {}

  /// The caller marks the task's item as queued.
  void offer(std::string_view queue, queue_wire::Task task);
  /// Sends `done` for the attempts that have ended so far.
  void report_ended();
  /// Has the queue end the step's task, unless a worker has it.
  void withdraw(const workflow_wire::Step& step);
  /// Offers a task from below `task_queues_level`, or makes it due. Returns whether that has changed the run.
  [[nodiscard]] bool adopt(const queue_wire::Message::Adopt& message);

  /// Notes for the whole group that this queue is full.
  void note_full(const std::string& queue);
  /// Throws `effect_refused` while a queue of the workflow is full.
  void require_room();

private:
  void send(std::string_view queue, const queue_wire::Message& message);
  /// `known` is null if the event of the task is gone.
  [[nodiscard]] bool adopt_item(workflow_wire::Step& step, int item, const queue_wire::Message::Adopt* known);

  command_effects& effects_;
  run_store& store_;
};

}  // namespace quorate
