// SPDX-License-Identifier: BSD-3-Clause
// Applies one message to a run, and lets the run go on.
// Internal header: it may change in any release.
#pragma once

#include "runtime/machines/command_effects.hpp"
#include "runtime/workflows/run_replay.hpp"

namespace quorate {

/// A turn first records its message, then replays the run if that can go on, and then sets the run's only timer.
/// Invariants: the message is recorded whatever the workflow's function does. The steps and effects of a replay are stored
/// together or not at all. Each question and task has at most one outcome. A run that can go on has a timer.
class run_turn {
public:
  /// Calls `record`, and completes the turn unless that returns false. `record` may be called a second time, after all
  /// writes were undone. Returns the run as it is afterwards.
  static workflow_wire::Run execute(const workflow_definition& flow, const handler_call& call,
                                    const std::function<bool(run_turn&)>& record);

  // Each of these records a message, and returns whether the run has to be saved. They throw `rejection`.
  [[nodiscard]] bool start();
  [[nodiscard]] bool signal(const std::string& type);
  [[nodiscard]] bool answer(const effect_wire::Answer& given, bool from_worker);
  [[nodiscard]] bool wake();
  [[nodiscard]] bool cancel(const workflow_wire::Control& request);
  [[nodiscard]] bool retry(const workflow_wire::Control& request);
  [[nodiscard]] bool terminate(const workflow_wire::Control& request);

  [[nodiscard]] bool is_new() const { return is_new_; }

private:
  run_turn(const workflow_definition& flow, const handler_call& call, command_effects& effects);

  void require_run() const;
  void begin_journal(std::string input);
  /// Returns whether the step has given up the item.
  [[nodiscard]] bool count_failure(workflow_wire::Step& step, int item, const std::string& reason);
  void end_step_if_due();
  /// The time from which a replay would make progress.
  [[nodiscard]] std::optional<std::uint64_t> replay_due_ms();
  void go_on();
  void apply(replay_result replayed);
  void carry_out(step_effect effect);
  void handle_exception(const replay_result& replayed);
  void stop(const std::string& reason);
  void end(workflow_wire::Status how, std::string text);
  void answer_waiter(effect_wire::Letter letter);
  void set_timer();

  const workflow_definition& flow_;
  const handler_call& call_;
  command_effects& effects_;
  run_store store_;
  workflow_wire::Run& run_;
  std::uint64_t now_ms_;
  bool is_new_ = false;
  bool is_retry_ = false;
  bool has_replayed_ = false;  ///< a `rejection` now comes from one of the replay's effects
};

}  // namespace quorate
