// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/workflows/step_budget.hpp"
#include "runtime/framework/queues/queue_requests.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// Returns what in the step needs `run_control_level`, or null.
const char* later_feature_of(const step_request& wanted) {
  if (wanted.cancels_abandoned.value_or(false))
    return "call_options::cancel_abandoned";
  if (wanted.heartbeat_ms)
    return "task_options::heartbeat_timeout";
  return wanted.is_started || wanted.kind > step_kind::call ? "A started step, a wait for one, or a response"
                                                            : nullptr;
}

}  // namespace

bool step_budget::is_exceeded_by(std::size_t count) const {
  if (is_undoing_)
    return count > limits::cancelled_run_steps_max - items_ || undo_bytes_ > limits::run_bytes_max;
  return count > limits::run_steps_max - items_ || bytes_ > limits::run_bytes_max;
}

std::string step_budget::limit_text() const {
  return is_undoing_ ? "A cancelled run may have 2,000 steps, and 1 MiB of results after its cancellation."
                     : "A run may have 1,000 steps, and 1 MiB of input and results. Call restart_with before "
                       "this step.";
}

std::string fault_of_task_options(const step_request& wanted) {
  if (wanted.priority < -limits::task_priority_max || wanted.priority > limits::task_priority_max)
    return "task_options::priority is " + std::to_string(wanted.priority) + "; it must be from -100 to 100.";
  if (std::max(wanted.group.size(), wanted.queue.size()) > limits::queue_name_bytes_max)
    return "task_options::group and task_options::queue may have 255 bytes.";
  return {};
}

std::string fault_of_step(const workflow_definition& flow, const step_request& wanted, std::uint32_t level,
                          int open_started) {
  if (const auto* feature = later_feature_of(wanted); feature != nullptr && level < run_control_level)
    return std::string{feature} + " needs feature level 9; upgrade all nodes and raise the level.";
  if (wanted.kind == step_kind::perform && wanted.attempts_max == 0)
    return "task_options::attempts_max must be at least 1.";
  if (!wanted.queue.empty() && level < task_queues_level)
    return "task_options::queue needs feature level 10; upgrade all nodes and raise the level.";
  if (wanted.heartbeat_ms && !(*wanted.heartbeat_ms > 0))
    return "task_options::heartbeat_timeout must be positive.";
  if (wanted.is_started && open_started >= limits::started_steps_max)
    return "At most 256 started steps may be open. Wait for some, or use ask_all, perform_all or call_all.";
  if ((wanted.kind == step_kind::wait_first && wanted.subjects.empty()) ||
      wanted.subjects.size() > limits::wait_subjects_max)
    return "A wait needs from 1 to 1,000 steps or signals.";
  for (const auto& type : wanted.types)
    if ((wanted.kind == step_kind::receive || wanted.kind == step_kind::wait_first) &&
        std::ranges::count(flow.signal_types, type) == 0)
      return "The workflow receives " + type + ", which its class does not list in `signals`.";
  if (wanted.kind == step_kind::respond) {
    const auto listed = flow.response_types.find(wanted.types.front());
    if (listed == flow.response_types.end() || listed->second != wanted.result_type)
      return "The workflow responds to " + wanted.types.front() +
             ", but its class does not list this awaited_signal in `signals`.";
  }
  return {};
}

}  // namespace quorate
