// SPDX-License-Identifier: BSD-3-Clause
// Advances a run after a message: by its timeout, by a replay, and to its end.
#pragma once

#include "runtime/framework/host/command_effects.hpp"
#include "runtime/framework/workflows/run_replay.hpp"
#include "runtime/framework/workflows/run_responses.hpp"
#include "runtime/framework/workflows/task_offers.hpp"

namespace quorate {

/// Whether the step's timeout waits, because one of its questions has met a bug and is asked again by a retry.
[[nodiscard]] bool awaits_retry(const workflow_wire::Run& run, const workflow_wire::Step& step);

/// Returns the ID of the run with the call's key that this question of another run starts.
[[nodiscard]] std::uint64_t called_run_id(const effect_wire::Ticket& ticket, const handler_call& call);

/// Lives for one turn. Invariant: a run that can go on has a timer.
class run_progress {
public:
  /// \pre the turn has not changed `store` yet
  run_progress(const workflow_definition& flow, const handler_call& call, command_effects& effects,
               run_store& store, run_responses& responses, task_offers& offers)
      : flow_(flow), call_(call), effects_(effects), store_(store), responses_(responses), offers_(offers) {}

  /// Replays the run if it can go on, and sets its only timer. With `refused`, it stops the run for that reason instead.
  void advance(const std::optional<std::string>& refused);
  void begin_journal(std::string input);
  void stop(const std::string& reason);
  /// Also abandons the open steps.
  void end(workflow_wire::Status how, std::string text);
  void answer_waiter(effect_wire::Letter letter);
  /// Call it when a step has got an outcome. It completes the cancellation of a call whose runs have all ended.
  void end_cancelled_call(workflow_wire::Step& step);
  void cancel_timer();

  [[nodiscard]] bool is_new() const { return is_new_; }
  /// If so, a `rejection` has come from one of the replay's effects.
  [[nodiscard]] bool has_replayed() const { return has_replayed_; }
  /// Whether it is a schedule that has stopped, such as for a target that a rollout has not enabled yet.
  [[nodiscard]] bool retries_itself() const {
    return flow_.is_schedule && run_.status() == workflow_wire::STOPPED &&
           level_of(call_) >= strict_runs_level;
  }

private:
  [[nodiscard]] std::uint64_t next_run_id();
  /// Ends an open step without its missing outcomes, and tells the runs that it has called.
  void abandon_step(workflow_wire::Step& step);
  void abandon_open_steps();
  void tell_called_runs(const workflow_wire::Step& step, bool stays);
  void cancel_step(workflow_wire::Step& step);
  /// Returns the open step whose timeout is the earliest, or null.
  [[nodiscard]] const workflow_wire::Step* first_timeout() const;
  void end_due_steps();
  /// The time from which a replay would make progress.
  [[nodiscard]] std::optional<std::uint64_t> replay_due_ms();
  void go_on();
  void apply(replay_result replayed);
  /// Stops the run, or opens the steps again if it has stopped at the same failure before, and was retried since.
  void handle_failure(const replay_result& replayed);
  /// Stores what the function has said beside its steps.
  void keep_settings(replay_result& replayed);
  void restart(std::string input);
  void set_aside_signals();
  /// Stores what `tell_called_runs` needs.
  void record_calls(const std::vector<step_effect>& effects);
  void carry_out(step_effect effect);
  void handle_exception(const replay_result& replayed);
  void set_timer();

  const workflow_definition& flow_;
  const handler_call& call_;
  command_effects& effects_;
  run_store& store_;
  run_responses& responses_;
  task_offers& offers_;
  workflow_wire::Run& run_ = store_.run();
  std::uint64_t now_ms_ = static_cast<std::uint64_t>(effects_.now_ms());
  bool is_new_ = !store_.exists();
  bool was_stopped_ = run_.status() == workflow_wire::STOPPED;  ///< then only a retry replays it
  bool has_replayed_ = false;
};

}  // namespace quorate
