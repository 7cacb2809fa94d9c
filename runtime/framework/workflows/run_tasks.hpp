// SPDX-License-Identifier: BSD-3-Clause
// The attempts of a run's tasks: their failures, heartbeats and progress.
#pragma once

#include "runtime/framework/workflows/run_store.hpp"

namespace quorate {

/// If a group notices a missing heartbeat later than this, the attempt's timeout begins again, once.
inline constexpr std::uint64_t heartbeat_lateness_max_ms = 200;

/// Keeps only what a step may record of a worker's report.
[[nodiscard]] effect_wire::Outcome checked_task_outcome(const effect_wire::Outcome& given,
                                                        const workflow_wire::Step& step);

/// Whether the ticket names the current attempt of an open task or question. One that is due again is sent again.
[[nodiscard]] bool awaits_attempt(const run_store& stored, const effect_wire::Ticket& ticket);
/// Plans the next attempt, or gives a task its outcome if it gets none. A question is due again at once.
void fail_attempt(run_store& stored, workflow_wire::Step& step, int item, const std::string& reason,
                  std::uint64_t now_ms);
/// Makes the current attempt due again, which is no failure.
void repeat_attempt(run_store& stored, workflow_wire::Step& step, int item, std::uint64_t now_ms);

// These take a message of a task's queue, and return whether it has changed the run.

/// The attempt has left the queue, because its worker is gone or the run has cancelled it.
[[nodiscard]] bool note_lost_attempt(run_store& stored, const effect_wire::Ticket& ticket,
                                     std::uint64_t now_ms);
/// The attempt waits again, so its heartbeat timeout does not run.
[[nodiscard]] bool note_returned_attempt(run_store& stored, const effect_wire::Ticket& ticket,
                                         std::uint64_t now_ms);

/// These two return a Report with only `task` or `task_abandoned`. The second throws `rejection` for too much progress.
[[nodiscard]] workflow_wire::Report check_task(const run_store& stored, const effect_wire::Ticket& ticket);
[[nodiscard]] workflow_wire::Report
record_heartbeat(run_store& stored, const workflow_wire::Extension::Heartbeat& beat, std::uint64_t now_ms);
/// When the first attempt will have been silent for too long. UINT64_MAX if none can.
[[nodiscard]] std::uint64_t heartbeat_deadline_ms(const run_store& stored);
void fail_silent_attempts(run_store& stored, std::uint64_t now_ms);

/// Whether it is an open task of which no worker has given a sign: one in a queue, or else in its first attempt.
[[nodiscard]] bool is_unserved(const workflow_wire::Step::Item& item);
/// Counts those of an open step.
[[nodiscard]] std::uint64_t unserved_tasks(const workflow_wire::Step& step);
/// Returns the oldest step with such a task. Null if there is none.
[[nodiscard]] const workflow_wire::Step* oldest_unserved_task(const run_store& stored);

}  // namespace quorate
