// SPDX-License-Identifier: BSD-3-Clause
// The limits, encoding and permissions of the messages that every workflow handles.
#pragma once

#include "runtime/access/workflow_message_names.hpp"
#include "runtime/framework/effects/workflows.pb.h"
#include "runtime/framework/replicated/actor_definition.hpp"
#include "runtime/framework/replicated/actor_request.hpp"

#include <span>
#include <vector>

namespace quorate {

/// The feature level from which actors can ask, and workflows run.
inline constexpr std::uint32_t workflows_level = 8;
/// The feature level of workflow_wire::Extension, of the index of tasks, and of run IDs that survive a restore.
inline constexpr std::uint32_t run_control_level = 9;
/// The feature level from which a run keeps a signal's idempotency key after its response.
inline constexpr std::uint32_t lasting_signal_keys_level = 10;

/// The feature level from which a run drops no work; see Run.is_strict.
inline constexpr std::uint32_t strict_runs_level = 10;
/// The feature level from which tasks wait in queues, and are no events.
inline constexpr std::uint32_t task_queues_level = 10;
/// The feature level of the index of runs, and of their attributes.
inline constexpr std::uint32_t run_search_level = 10;

/// The value of an entity that holds its Run.
inline constexpr std::string_view run_value = "run";
/// The map of an entity whose keys are the IDs of the awaited signals that its run has had.
inline constexpr std::string_view known_signals_map = "signal IDs";
/// The only maps of a workflow that belong to no entity. The keys of the first two are those of runs.
inline constexpr std::string_view stopped_runs_map = "stopped runs";
inline constexpr std::string_view task_runs_map = "runs with tasks";
inline constexpr std::string_view run_index_map = "index";
/// The rules by which a split divides them.
[[nodiscard]] std::vector<detail::collection_split> workflow_split_rules();

namespace limits {
inline constexpr std::uint32_t run_steps_max = 1'000;  ///< each question and task of a step counts
inline constexpr std::uint32_t cancelled_run_steps_max =
    2 * run_steps_max;  ///< so that it can undo each step
inline constexpr std::uint64_t run_bytes_max = std::uint64_t{1} << 20;
inline constexpr std::uint32_t run_signals_max = 1'000;  ///< that wait
inline constexpr int run_waiters_max = 100;
inline constexpr std::size_t run_text_bytes_max = 1'024;  ///< of a reason or a status
inline constexpr std::uint32_t listed_runs_max = 1'000;
inline constexpr std::size_t run_attributes_max = 8;
inline constexpr std::size_t attribute_name_bytes_max = 64;
inline constexpr std::size_t attribute_value_bytes_max = 256;
inline constexpr int started_steps_max = 256;  ///< that are open
inline constexpr std::size_t wait_subjects_max = 1'000;
inline constexpr std::size_t status_value_bytes_max = std::size_t{16} << 10;
inline constexpr std::size_t task_progress_bytes_max = std::size_t{4} << 10;
/// It must fit into the result of a command, with its Response.
inline constexpr std::size_t signal_response_bytes_max = std::size_t{63} << 10;
inline constexpr std::uint64_t kept_responses_max = 1'000;  ///< of `run_bytes_max` in all
}  // namespace limits

/// Encodes a request with a name of `workflow_messages`. Only a List has no key.
[[nodiscard]] actor_request workflow_request(std::string_view workflow, std::string_view message,
                                             std::optional<std::string_view> key,
                                             const google::protobuf::MessageLite& body);

[[nodiscard]] std::string encode_extension(const workflow_wire::Extension& extension);
/// Whether the body of a message of `workflow_messages` is an Extension, which then follows its first byte.
[[nodiscard]] inline bool is_extension(std::string_view body) {
  return body.starts_with('\0');
}
/// Precedes a queue_wire::Message in the body of such a message. It is a malformed Extension, which earlier releases refuse.
inline constexpr std::string_view queue_message_tag{"\0\0", 2};
[[nodiscard]] inline bool is_queue_message(std::string_view body) {
  return body.starts_with(queue_message_tag);
}
/// Encodes the command that erases an ended run.
[[nodiscard]] actor_request erase_run_request(std::string_view workflow, std::string_view key);

/// Returns the rights that a command needs besides `write` for its key.
[[nodiscard]] std::vector<access_need> further_workflow_needs(const actor_envelope& command);
/// Whether a query is a Show for which `read` for its key is not enough. That holds for all that concern a queue.
[[nodiscard]] bool asks_for_more_than_status(const actor_envelope& query);
/// Whether the reports of this list have their open steps.
[[nodiscard]] bool lists_steps(const workflow_wire::List& list);
/// Returns the rights that allow a Show without `admin`, or a List without `read` for all keys. Nothing if there are none.
[[nodiscard]] std::optional<std::vector<access_need>> workflow_query_needs(const actor_envelope& query);

inline void add_attribute(google::protobuf::RepeatedPtrField<workflow_wire::Attribute>& all,
                          const std::string& name, const std::string& value) {
  auto& added = *all.Add();
  added.set_name(name);
  added.set_value(value);
}

/// Returns the run with the call's key, which is empty if there is none.
[[nodiscard]] workflow_wire::Run read_run(const handler_call& call);

[[nodiscard]] inline bool has_ended(workflow_wire::Status status) {
  return status != workflow_wire::RUNNING && status != workflow_wire::STOPPED;
}
[[nodiscard]] inline bool has_ended(const workflow_wire::Run& run) {
  return has_ended(run.status());
}

/// Encodes the query whether the run still waits for this attempt of a task.
[[nodiscard]] actor_request task_check_request(std::string_view workflow, std::string_view key,
                                               const effect_wire::Ticket& task);
/// Encodes a worker's heartbeat. Without `progress`, the last one stays.
[[nodiscard]] actor_request heartbeat_request(std::string_view workflow, std::string_view key,
                                              const effect_wire::Ticket& task,
                                              std::optional<std::string_view> progress);
/// Encodes a worker's report that another process is to complete the task. Below feature level 10 it is a heartbeat.
[[nodiscard]] actor_request deferral_request(std::string_view workflow, std::string_view key,
                                             const effect_wire::Ticket& task);
/// Encodes a worker's report that its handler has not ended in time; see Heartbeat.overdue_ms.
[[nodiscard]] actor_request overdue_request(std::string_view workflow, std::string_view key,
                                            const effect_wire::Ticket& task, std::uint64_t timeout_ms,
                                            bool counts);
/// Reads the response to one of these. Nothing if the run has abandoned the attempt.
[[nodiscard]] std::optional<workflow_wire::TaskState> task_state_in(std::string_view response);

/// Returns the text by which a worker names this task. It is no credential: the worker's rights are checked.
[[nodiscard]] std::string task_token(const effect_wire::Event& event);
/// Returns an event with only `from` and `task`, or nothing unless the token is an undamaged one of this workflow.
[[nodiscard]] std::optional<effect_wire::Event> parse_task_token(std::string_view workflow,
                                                                 std::string_view token);

/// Returns the ID of a task, which all its attempts share.
[[nodiscard]] std::string task_id(const effect_wire::Ticket& ticket);

}  // namespace quorate
