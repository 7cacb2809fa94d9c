// SPDX-License-Identifier: BSD-3-Clause
// What a workflow's handle accepts besides the input and the signals, and what it returns.
//
//   auto orders = cluster.workflow<checkout>("checkout");
//   cluster.call(orders, Place{"o1", ...});                  // true if the run is new
//   cluster.call(orders, Pay{"o1"});
//   cluster.call(orders, quorate::await_run{"o1", 30s});     // the result of `run`
//
// These messages cannot be sent to another process.
#pragma once

#include "quorate/builtin.hpp"
#include "quorate/errors.hpp"
#include "quorate/flow.hpp"

#include <caf/allowed_unsafe_message_type.hpp>

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace quorate {

/// The numbers are those of workflow_wire::Status.
enum class run_status : std::uint8_t {
  running,
  stopped,  ///< by a bug or a limit, until `retry_run`; it still records replies and signals
  completed,
  failed,  ///< by a `rejection`
  cancelled,
  terminated,
};

[[nodiscard]] std::string to_string(run_status status);

struct step_info {
  using time = std::chrono::sys_time<std::chrono::milliseconds>;

  std::string text;  ///< such as `ask "stock" Take`
  time began = {};
  std::optional<time> ended = {};
  std::optional<time> due = {};  ///< its timeout
  bool cancelled = false;
  std::string last_failure = {};
  std::vector<std::string> progress = {};  ///< of its open tasks that have reported any
};

/// `waiting`, `steps` and the `reason` of a stopped run need `read` for all keys of the workflow.
struct run_info {
  std::string key;
  run_status status = run_status::running;
  std::string status_text = {};  ///< see flow::set_status
  std::string reason = {};       ///< why it has stopped, or ended without a result
  std::uint32_t version = 0;
  step_info::time started = {};
  std::optional<step_info::time> ended = {};
  std::optional<step_info> waiting = {};  ///< its open step
  std::vector<step_info> steps = {};      ///< only from `show_run`
  std::uint32_t waiting_signals = 0;
  bool cancel_requested = false;
  std::string problem = {};  ///< see run_filter::check
  bool continues = false;    ///< `problem` is only a changed message, which does not stop the run
  std::string status_type = {};
  std::string encoded_status = {};                     ///< only from `show_run`
  std::map<std::string, std::string> attributes = {};  ///< see flow::set_attribute

  /// Returns the value of `flow::set_status_value`, or nothing if the run has none of this type.
  template <class Value>
  [[nodiscard]] std::optional<Value> status_value() const {
    return status_type == detail::result_name<Value>() ? detail::decode_compatible<Value>(encoded_status)
                                                       : std::nullopt;
  }
};

/// Returns the value for request_options::start:
///   cluster.call(carts, AddItem{"c1", "lamp"}, {.start = quorate::start_with(OpenCart{"c1"})});
template <class Input>
[[nodiscard]] run_start start_with(const Input& input) {
  return {message_name<Input>(), detail::encode_for_any_release(input)};
}

// These two need `read` for the key. If it has no run, they are rejected with the cause "not_found".

/// Waits for the end of the run, at most 365 days, and returns its result. Without one, it is rejected with the run's reason
/// and the cause "run_failed", "run_cancelled" or "run_terminated". After `timeout`, the cause is "wait_timeout".
struct await_run {
  std::string key;
  std::chrono::milliseconds timeout = std::chrono::seconds{30};
};
struct show_run {
  std::string key;
};

// These three return the run as it is afterwards. A user who is no administrator gets only its `status`.

/// Has a step throw `quorate::cancelled`. It needs `write` for the key. A repetition does nothing.
struct cancel_run {
  std::string key;
  std::string reason = {};
};
/// Continues a stopped run, and repeats the task or question at whose failure it has stopped. It needs `admin`.
struct retry_run {
  std::string key;
  bool resend = false;  ///< also repeats the open questions and tasks, which may then take effect twice
  bool accept_changes = false;  ///< keeps the results of recorded steps that now send other messages
};
/// Ends the run without calling its function again. It needs `admin`.
struct terminate_run {
  std::string key;
  std::string reason = {};
};

/// Erases an ended run before its retention is over, so that its key can start again, and returns it as it was. Its events, dead letters
/// and remembered responses go too. It needs `admin` and feature level 9.
struct erase_run {
  std::string key;
};

enum class run_order : std::uint8_t {
  key,
  started,  ///< the latest first
  ended,    ///< likewise, and only the runs that have ended
};

/// From the first time on, and before the second. Either may be left out.
struct time_range {
  std::optional<std::chrono::system_clock::time_point> from = {};
  std::optional<std::chrono::system_clock::time_point> before = {};
};

/// Selects runs for `cluster_access::list_runs` and `count_runs`. A run must meet all conditions.
struct run_filter {
  std::string prefix = {};                ///< of their keys; the user needs `read` for all keys with it
  std::vector<run_status> statuses = {};  ///< none: all
  std::map<std::string, std::string> attributes = {};
  time_range started = {};
  time_range ended = {};
  std::optional<run_order> order = {};  ///< by default the time that has a range, or else the key
  /// Only the unfinished runs that the responding nodes' program cannot replay, or replays with other messages.
  bool check = false;
  std::string from = {};      ///< run_page::next
  std::uint32_t limit = 100;  ///< from 1 to 1,000
};

struct run_page {
  std::vector<run_info> runs;
  std::optional<std::string> next = {};
};

struct run_counts {
  std::uint64_t total = 0;
  std::map<run_status, std::uint64_t> by_status = {};  ///< has every status
};

/// An error with which a worker fails a task's step at once, instead of having the task repeated.
[[nodiscard]] caf::error reject_task(std::string reason);
/// An error with which a worker, or a pool's handler, ends its part of a task without an outcome. Any process then sends
/// `complete_task` or `fail_task`.
[[nodiscard]] caf::error defer_task();

// These three take an event_info::token, and need a worker's grants. One that is repeated, or for a step that has ended, changes nothing.

/// Shows that the attempt is alive. It needs feature level 9.
struct task_heartbeat {
  std::string token;
  std::optional<std::string> progress =
      {};  ///< up to 4 KiB for the next attempt; by default the last one stays
};
struct task_status {
  /// The run has cancelled the task, or no longer waits for this attempt. The worker should stop, and return any error.
  bool cancelled = false;
};

struct complete_task {
  complete_task() = default;
  explicit complete_task(std::string of) : token(std::move(of)) {}
  template <class Result>
  complete_task(std::string of, const Result& value)
      : token(std::move(of)), result_type(detail::result_name<Result>()), result(encode_value(value)) {}

  std::string token;
  std::string result_type;
  std::string result;
};

struct fail_task {
  std::string token;
  std::string reason;
  bool is_final = false;  ///< as `reject_task`; otherwise it counts as one failed attempt
};

}  // namespace quorate

CAF_BEGIN_TYPE_ID_BLOCK(quorate_workflows, first_custom_type_id + 980)
CAF_ADD_TYPE_ID(quorate_workflows, (quorate::run_info))
CAF_ADD_TYPE_ID(quorate_workflows, (quorate::await_run))
CAF_ADD_TYPE_ID(quorate_workflows, (quorate::show_run))
CAF_ADD_TYPE_ID(quorate_workflows, (quorate::cancel_run))
CAF_ADD_TYPE_ID(quorate_workflows, (quorate::retry_run))
CAF_ADD_TYPE_ID(quorate_workflows, (quorate::terminate_run))
CAF_ADD_TYPE_ID(quorate_workflows, (quorate::erase_run))
CAF_ADD_TYPE_ID(quorate_workflows, (quorate::task_heartbeat))
CAF_ADD_TYPE_ID(quorate_workflows, (quorate::task_status))
CAF_ADD_TYPE_ID(quorate_workflows, (quorate::complete_task))
CAF_ADD_TYPE_ID(quorate_workflows, (quorate::fail_task))
CAF_END_TYPE_ID_BLOCK(quorate_workflows)

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::run_info)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::await_run)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::show_run)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::cancel_run)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::retry_run)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::terminate_run)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::erase_run)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::task_heartbeat)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::task_status)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::complete_task)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::fail_task)
