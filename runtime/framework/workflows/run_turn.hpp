// SPDX-License-Identifier: BSD-3-Clause
// Records one message for a run.
#pragma once

#include "runtime/framework/workflows/run_progress.hpp"

namespace quorate {

/// A turn first records its message, and then has `run_progress` advance the run.
/// Invariants: the message is recorded whatever the workflow's function does. The steps and effects of a replay are stored
/// together or not at all. Each question and task has at most one outcome.
class run_turn {
public:
  /// Calls `record`, and completes the turn unless that returns false. `record` may be called a second time, after all
  /// writes were undone. Returns the run as it is afterwards. `response` gets the result for an awaited signal.
  static workflow_wire::Run execute(const workflow_definition& flow, const handler_call& call,
                                    const std::function<bool(run_turn&)>& record,
                                    std::string* response = nullptr);

  // Each of these records a message, and returns whether the run has to be saved. They throw `rejection`.
  [[nodiscard]] bool start();
  [[nodiscard]] bool signal(const std::string& type);
  [[nodiscard]] bool answer(const effect_wire::Answer& given, bool from_worker);
  [[nodiscard]] bool heartbeat(const workflow_wire::Extension::Heartbeat& beat,
                               workflow_wire::Report& response);
  [[nodiscard]] bool wake();
  [[nodiscard]] bool cancel(const workflow_wire::Control& request);
  [[nodiscard]] bool retry(const workflow_wire::Control& request);
  [[nodiscard]] bool terminate(const workflow_wire::Control& request);
  [[nodiscard]] bool erase();
  [[nodiscard]] bool leave(const workflow_wire::Extension::Leave& request);
  [[nodiscard]] bool hear_queue(const queue_wire::Message& message);

  [[nodiscard]] bool is_new() const { return progress_.is_new(); }

private:
  run_turn(const workflow_definition& flow, const handler_call& call, command_effects& effects);

  void require_run() const;
  void begin_run(std::string_view input);
  /// Throws unless the turn's input may join the run that the key has.
  void check_join() const;
  /// Throws if the outcome of a question or a call that the run has stopped waiting for must become a dead letter.
  void check_late_answer(const effect_wire::Answer& given) const;
  /// Starts the run if the signal's command asks for that.
  void start_for_signal();

  const workflow_definition& flow_;
  const handler_call& call_;
  command_effects& effects_;
  run_store store_;
  workflow_wire::Run& run_;
  std::uint64_t now_ms_;
  run_responses responses_;
  task_offers offers_;
  run_progress progress_;
};

}  // namespace quorate
