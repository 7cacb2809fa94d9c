// SPDX-License-Identifier: BSD-3-Clause
// A workflow without its C++ types: the non-template part of quorate/flow.hpp and quorate/workflow.hpp.
#pragma once

#include "runtime/framework/replicated/handler_effects.hpp"

#include <map>

namespace quorate {

/// The numbers are those of workflow_wire::Step::Kind.
enum class step_kind : std::uint8_t {
  ask,
  receive,
  perform,
  sleep,
  send,
  publish,
  call,
  wait_first,
  wait_all,
  cancel,
  respond
};

/// When a start accepts the run that its key has already. The numbers are those of effect_wire::Ask::Existing.
enum class run_join : std::uint8_t { same_input, any_input, never };

/// Among the subjects of a wait, it stands for a signal of the next type.
inline constexpr std::int32_t signal_subject = -1;

/// What a call of `flow` wants.
struct step_request {
  step_kind kind = step_kind::ask;
  std::string_view target = {};
  std::vector<std::string> types = {};
  std::size_t count = 1;
  /// Encodes one of its `count` messages. It is called only if that has to be sent or compared.
  std::function<outgoing_message(std::size_t item)> encode = {};
  std::string result_type = {};
  std::optional<double> timeout_ms = {};
  bool is_absolute = false;  ///< `timeout_ms` counts from 1970
  std::uint32_t attempts_max = 0;
  double pause_ms = 0;
  std::optional<bool> cancels_abandoned = {};  ///< by default, if the run is strict
  run_join joins = run_join::same_input;
  std::optional<double> heartbeat_ms = {};
  // See task_options:
  int priority = 0;
  std::string_view group = {};
  std::string_view queue = {};

  bool is_started = false;
  std::span<const std::int32_t> subjects = {};
  // Of a response:
  std::optional<std::uint64_t> signal = {};
  bool rejects = false;
};

/// What the function has done with the failures of one step. The step's results share it.
struct step_failure {
  std::uint32_t position = 0;
  bool is_examined = false;
  bool is_ignored = false;
};

/// Thrown by `step_result::value` for a task that has used up its attempts. If it leaves `run`, the run stops.
class task_failure : public rejection {
public:
  task_failure(const std::string& reason, std::uint32_t step) : rejection(reason), position(step) {}
  std::uint32_t position;
};

/// The views are valid until `run` ends.
struct step_outcome {
  bool succeeded = false;
  bool timed_out = false;
  std::string_view type;  ///< of a signal
  std::string_view body;  ///< the encoded value, or the reason
  bool cancelled = false;
  /// The position of a started step, the winner of a wait, or the arrival of an awaited signal.
  std::optional<std::uint64_t> number = {};
  bool is_exhausted = false;                   ///< a task has used up its attempts
  std::shared_ptr<step_failure> failure = {};  ///< unless it has succeeded, in a strict run
};

/// One execution of a workflow's `run`. See `flow` for the functions. Those that leave `run` throw a private type.
class flow_steps {
public:
  virtual ~flow_steps() = default;

  /// Returns the outcomes of a step that has ended. Otherwise it begins the step if necessary, and leaves `run`.
  virtual std::vector<step_outcome> take(const step_request& wanted) = 0;
  /// Returns the outcomes of the step that has thrown `cancelled`. Empty if there is none, or it had not begun.
  [[nodiscard]] virtual std::vector<step_outcome> interrupted_outcomes() const = 0;
  /// \pre a wait for this started step has returned
  [[nodiscard]] virtual step_outcome started_outcome(std::int32_t position) = 0;
  [[noreturn]] virtual void restart(const std::string& type, std::string input) = 0;
  /// Stops the run, because the last outcome cannot be decoded.
  [[noreturn]] virtual void refuse_outcome() = 0;
  virtual void set_status(std::string_view text) = 0;
  virtual void set_status_value(std::string type, std::string encoded) = 0;
  virtual void set_attribute(std::string_view name, std::string_view value) = 0;
  virtual void set_retention(double time_ms) = 0;
  virtual void require_same_messages() = 0;
  virtual void discard_signals(std::string type) = 0;
  virtual void log(std::string text) = 0;

  [[nodiscard]] virtual bool is_past_journal() const = 0;
  [[nodiscard]] virtual bool allows_missing_fields() const = 0;
  [[nodiscard]] virtual std::string_view key() const = 0;
  [[nodiscard]] virtual std::uint32_t version() const = 0;
  [[nodiscard]] virtual std::int64_t now_ms() const = 0;
  [[nodiscard]] virtual caller_info caller() const = 0;
  [[nodiscard]] virtual prng& random() = 0;

  // For schedules:
  /// Bytes that outlive a restart. Nothing below feature level 10.
  [[nodiscard]] virtual std::optional<std::string_view> memo() const = 0;
  virtual void set_memo(std::string bytes) = 0;
  /// Returns the group's encoded effect_wire::TimeZone, or asks the nodes for it. Replays may get different results.
  [[nodiscard]] virtual std::optional<std::string> time_zone(const std::string& name) = 0;
};

/// Thrown by a step of a workflow that a client has cancelled. It does not derive from std::exception, so that only a
/// handler which names it catches it.
struct cancelled {
  std::string reason;
};

struct workflow_definition {
  std::string input_type;
  std::string result_type;  ///< empty: void
  std::vector<std::string> signal_types;
  /// Calls the user's function, and returns its encoded result.
  std::function<std::string(std::string_view input, flow_steps& steps)> run;
  /// Returns the key of an encoded input, or nothing if it is malformed.
  std::function<std::optional<std::string>(std::string_view input)> key_of_input = {};
  std::map<std::string, std::string> response_types = {};  ///< of the awaited signals; empty: void
  /// Its commands need `admin`, its steps may get other targets and messages, and it retries itself when it has stopped.
  bool is_schedule = false;
  /// Returns a hash of an encoded input that does not depend on how its sender encodes defaults. Nothing if it is malformed.
  std::optional<std::uint64_t> (*digest_of_input)(std::string_view input) = nullptr;
  /// Whether this program knows all fields and values of an encoded input.
  bool (*knows_input)(std::string_view input) = nullptr;
};

/// The handlers of the input and of a signal. The first returns whether the run is new, and the second the encoded
/// workflow_wire::Response of an awaited signal.
[[nodiscard]] bool start_run(const workflow_definition& flow, const handler_call& call);
std::string signal_run(const workflow_definition& flow, const handler_call& call, const std::string& type);

/// The type of the event that a run publishes at its end.
[[nodiscard]] std::string run_ended_name();

/// Gives the actor its `workflow`, and the handlers of runtime/framework/effects/workflow_requests.hpp.
void add_workflow_handlers(replicated_actor& actor, const std::shared_ptr<const workflow_definition>& flow);

}  // namespace quorate
