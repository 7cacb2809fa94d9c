// SPDX-License-Identifier: BSD-3-Clause
// Calls a workflow's function against the journal of a run.
#pragma once

#include "runtime/framework/workflows/run_store.hpp"
#include "runtime/framework/workflows/step_kinds.hpp"
#include "runtime/framework/workflows/work_ledger.hpp"
#include "runtime/framework/workflows/workflow_definition.hpp"

#include <deque>
#include <exception>

namespace quorate {

inline constexpr std::uint64_t timer_delay_max_ms =
    std::chrono::milliseconds{limits::timer_delay_max}.count();

/// Begins the reason of a run that has stopped because its function crashes or hangs. Queries do not run it beyond its steps.
inline constexpr std::string_view suspended_run_text = "The run is suspended. ";

/// A message or an event that a step has produced.
struct step_effect {
  step_kind kind = step_kind::ask;
  std::string target;
  outgoing_message message;  ///< without `actor`
  effect_wire::Ticket ticket;
  std::string result_type;
  effect_wire::Ask how;    ///< of a question or a call, without the ticket
  std::uint64_t wait = 0;  ///< see effect_wire::StreamPosition
  // Of a task:
  std::string queue;  ///< empty below `task_queues_level`
  std::string group;
  int priority = 0;
  bool is_suspect = false;  ///< see queue_wire::Task
};

/// Unless it has `stopped` or `thrown`, the run's next state follows from this.
struct replay_result {
  enum class ending : std::uint8_t { waits, returned, rejected, cancelled, restarted, stopped, thrown };

  ending how = ending::waits;
  std::string
      text;  ///< the result, the next input or the reason. That of an exception may differ between builds.
  std::exception_ptr exception;
  bool is_at_limit = false;  ///< it has stopped there, and a cancellation would give it more room
  std::deque<workflow_wire::Step>
      steps;  ///< new ones; besides the started ones, the last is open if the run waits
  std::vector<step_effect> effects;  ///< of these, or the due items of the steps that were open
  std::map<std::uint64_t, workflow_wire::Signal> signals;                 ///< that the new steps have taken
  std::vector<std::pair<std::uint64_t, effect_wire::Outcome>> responses;  ///< by the arrival of their signals
  std::string note;
  std::string status_type;
  std::string status_value;
  std::optional<std::map<std::string, std::string, std::less<>>>
      attributes;                  ///< all, if the run is to keep new ones
  std::uint64_t retention_ms = 0;  ///< 0: the default
  std::string
      changed_message;  ///< names the first recorded step that now sends something else, if they were compared
  std::uint64_t compared_bytes = 0;
  std::vector<std::string> lines;                        ///< for the log
  std::vector<workflow_wire::Report::Message> messages;  ///< of an inspection
  // Of a strict run; see the fields of workflow_wire::Run:
  std::optional<work_ledger::oversight> failure;  ///< at which it has stopped
  std::vector<std::uint32_t> finishing;
  std::vector<std::uint32_t> ignored;
  std::vector<std::string> discarded_signals;
  std::optional<std::string> memo;
  std::string wanted_time_zone;
};

/// A check also compares the messages of the recorded steps, which a turn does only if the function asks for it. An inspection
/// returns them, and also takes a run that has ended.
enum class replay_purpose : std::uint8_t { turn, check, inspection };

/// Writes nothing, and reads the run's rows before the user's code runs, so that this code cannot catch a failure of the store.
/// Invariant: the run goes on only if the function has repeated every recorded step.
[[nodiscard]] replay_result replay_run(const workflow_definition& flow, std::string_view key,
                                       const run_store& stored, std::uint64_t now_ms, replay_purpose purpose);

}  // namespace quorate
