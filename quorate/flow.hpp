// SPDX-License-Identifier: BSD-3-Clause
// The steps of a workflow. quorate/workflow.hpp describes a workflow's class.
//
// Whenever a run can go on, its function is called again from the start. A recorded step returns its recorded result at
// once, and a step that has to wait leaves the function by an exception. So the function must be deterministic, has no
// input but its argument and `flow`, must not use `catch (...)`, and must not call a step in a destructor or a
// noexcept function.
#pragma once

#include "quorate/state.hpp"
#include "runtime/framework/workflows/workflow_definition.hpp"

#include <caf/type_id.hpp>

#include <variant>

namespace quorate {

/// Any std::chrono duration converts to it.
using flow_duration = std::chrono::duration<double, std::milli>;

/// The response to a question, a task or a call; or else why there is none.
template <class Value>
class step_result {
public:
  using value_type = std::conditional_t<std::is_void_v<Value>, std::monostate, Value>;

  explicit step_result(value_type value) : value_(std::move(value)) {}
  step_result(bool timed_out, std::string reason) : timed_out_(timed_out), reason_(std::move(reason)) {}

  /// Whether the step has succeeded, whatever its value is.
  explicit operator bool() const { return value_.has_value(); }
  /// Whether its timeout has passed. The question or task may still take effect.
  [[nodiscard]] bool timed_out() const { return timed_out_; }
  /// The text of the rejection, or of a task's last failure.
  [[nodiscard]] const std::string& reason() const { return reason_; }

  /// If the step has not succeeded, these throw a `rejection` with the reason, which ends the run as failed.
  const value_type& value() const& {  // NOLINT(modernize-use-nodiscard): it also serves as a check
    if (!value_)
      throw rejection{reason_};
    return *value_;
  }
  value_type value() && { return std::as_const(*this).value(); }
  [[nodiscard]] const value_type& operator*() const& { return value(); }
  [[nodiscard]] value_type operator*() && { return std::as_const(*this).value(); }
  [[nodiscard]] const value_type* operator->() const { return &value(); }

private:
  std::optional<value_type> value_;
  bool timed_out_ = false;
  std::string reason_;
};

/// Settings of `flow::perform`.
struct task_options {
  /// The step fails after this many failures of its task. At least 1.
  std::uint32_t attempts_max = 10;
  /// The wait after the first failure. It doubles with each further one, up to 5 minutes.
  flow_duration pause = std::chrono::seconds{1};
  /// For all attempts together, including the wait for a worker. By default there is none.
  std::optional<flow_duration> timeout = {};
};

/// Settings of `flow::call` and `flow::call_all`.
struct call_options {
  std::optional<flow_duration> timeout = {};
  /// Cancels the called run once the step stops waiting for it: when the calling run is cancelled or terminated, or at the
  /// timeout. A run that this call has not started is left alone. It needs feature level 9.
  bool cancel_abandoned = false;
};

class flow;

namespace detail {

template <class Run>
struct run_signature {
  static_assert(sizeof(Run) == 0,
                "quorate: a workflow needs `Result run(const Input&, quorate::flow&) const`");
};
template <class Class, class Result, class Input>
struct run_signature<Result (Class::*)(Input, flow&) const> {
  using input = std::remove_cvref_t<Input>;
  using result = std::remove_cvref_t<Result>;
};

template <class Flow>
using input_t = typename run_signature<decltype(&Flow::run)>::input;
template <class Flow>
using result_t = typename run_signature<decltype(&Flow::run)>::result;

/// The name under which a result is stored and converted to JSON. Empty for void, and for a type that has none.
template <class Value>
[[nodiscard]] std::string result_name() {
  if constexpr (std::is_integral_v<Value> && !std::is_same_v<Value, bool>)
    return message_name<std::conditional_t<std::is_signed_v<Value>, std::int64_t, std::uint64_t>>();
  else if constexpr (protobuf_message<Value> ||
                     (!std::is_void_v<Value> && caf::detail::is_complete<caf::type_name<Value>>) ||
                     requires { std::string_view{Value::message_name}; })
    return message_name<Value>();
  else
    return {};
}

template <class... Signals>
using received_t =
    std::conditional_t<sizeof...(Signals) == 1, std::tuple_element_t<0, std::tuple<Signals...>>,
                       std::variant<Signals...>>;

}  // namespace detail

/// The second argument of a workflow's `run`. A run may have 1,000 steps, where each question and task counts, and 1 MiB of
/// input, results and received signals. After a cancellation, the open or next `receive`, `sleep`, `perform` or `call` throws
/// `quorate::cancelled`, once. A question is never interrupted, so the run always knows what it has to undo. The run then
/// has room for 2,000 steps in all, and for another 1 MiB. A step that would exceed the usual limits throws `cancelled` too.
class flow {
public:
  explicit flow(flow_steps& steps) : steps_(steps) {}
  flow(const flow&) = delete;
  flow& operator=(const flow&) = delete;

  /// Has the actor of this name, which is a Class, execute `question` exactly once; see state::ask. A `rejection` is a
  /// result. Any other failure of its handler stops the run, and a retry asks again.
  template <class Class, class Question>
  step_result<response_t<Class, Question>> ask(std::string_view actor, const Question& question,
                                               std::optional<flow_duration> timeout = {}) {
    return std::move(ask_each<Class>(actor, &question, 1, timeout).front());
  }
  /// Asks all questions at once, and returns the results in their order when the last has come.
  template <class Class, class Question>
  std::vector<step_result<response_t<Class, Question>>> ask_all(std::string_view actor,
                                                                const std::vector<Question>& questions,
                                                                std::optional<flow_duration> timeout = {}) {
    return ask_each<Class>(actor, questions.data(), questions.size(), timeout);
  }

  /// Publishes `task` for a worker (cluster_access::serve_tasks), and waits for its result. The task may be handled more than
  /// once, always under the same event_info::id. Its result, of up to 64 KiB, is recorded once.
  template <class Result = void, class Task>
  step_result<Result> perform(const Task& task, const task_options& options = {}) {
    return std::move(perform_each<Result>(&task, 1, options).front());
  }
  /// The same for several tasks at once.
  template <class Result = void, class Task>
  std::vector<step_result<Result>> perform_all(const std::vector<Task>& tasks,
                                               const task_options& options = {}) {
    return perform_each<Result>(tasks.data(), tasks.size(), options);
  }

  /// Starts a run of the workflow of this name, unless its key has one, and waits for its end. Without a result, the step
  /// fails with the run's reason. A timeout or a cancellation does not end that run, unless `call_options` say so.
  template <class Flow>
  step_result<detail::result_t<Flow>> call(std::string_view name, const detail::input_t<Flow>& input,
                                           std::optional<flow_duration> timeout = {}) {
    return call<Flow>(name, input, call_options{timeout});
  }
  /// The same with options. Name their type in the call, because braces alone are a timeout.
  template <class Flow, std::same_as<call_options> Options>
  step_result<detail::result_t<Flow>> call(std::string_view name, const detail::input_t<Flow>& input,
                                           const Options& options) {
    return std::move(
        exchange<Flow, detail::result_t<Flow>>(step_kind::call, name, &input, 1, options).front());
  }
  /// The same for several runs at once.
  template <class Flow>
  std::vector<step_result<detail::result_t<Flow>>> call_all(std::string_view name,
                                                            const std::vector<detail::input_t<Flow>>& inputs,
                                                            std::optional<flow_duration> timeout = {}) {
    return call_all<Flow>(name, inputs, call_options{timeout});
  }
  template <class Flow, std::same_as<call_options> Options>
  std::vector<step_result<detail::result_t<Flow>>>
  call_all(std::string_view name, const std::vector<detail::input_t<Flow>>& inputs, const Options& options) {
    return exchange<Flow, detail::result_t<Flow>>(step_kind::call, name, inputs.data(), inputs.size(),
                                                  options);
  }

  /// Returns the oldest signal of this type that the run has not received yet. With several types, it returns a
  /// std::variant. The workflow's class must list them in `signals`.
  template <class Signal, class... More>
  detail::received_t<Signal, More...> receive() {
    return await_signal<Signal, More...>(std::nullopt).value();
  }
  /// The same, or nothing after `timeout`.
  template <class Signal, class... More>
  [[nodiscard]] std::optional<detail::received_t<Signal, More...>> receive(flow_duration timeout) {
    return await_signal<Signal, More...>(timeout.count());
  }

  /// These wait for up to 10 years.
  void sleep(flow_duration time) { steps_.take({.kind = step_kind::sleep, .timeout_ms = time.count()}); }
  void sleep_until(std::chrono::sys_time<flow_duration> due) {
    steps_.take(
        {.kind = step_kind::sleep, .timeout_ms = due.time_since_epoch().count(), .is_absolute = true});
  }

  /// As state::send, exactly once. If its handler fails, the message becomes a dead letter.
  template <class Class, class Message>
  void send(std::string_view actor, const Message& message) {
    static_assert(handles<Class, Message> && !handles_query<Class, Message>,
                  "quorate: the target has no `on(const Message&, state&) const`");
    steps_.take({step_kind::send, actor, {message_name<Message>()}, 1, [&](std::size_t) {
                   return detail::message_for<Class>(actor, message);
                 }});
  }
  /// As state::publish, exactly once.
  template <class Event>
  void publish(const Event& event) {
    steps_.take({step_kind::publish, {}, {message_name<Event>()}, 1, event_encoder(&event)});
  }

  /// Begins again with this input, an empty journal and the current version. Waiting signals stay.
  template <class Input>
  [[noreturn]] void restart_with(const Input& input) {
    steps_.restart(message_name<Input>(), encode_value(input));
    std::terminate();  // compilers ignore [[noreturn]] in a virtual call
  }

  // The functions below are no steps, so a release may add and remove calls of them.

  /// After `perform_all` or `call_all` has thrown `cancelled`: the results that its items had by then, in their order. The others
  /// have timed out, and may still take effect. It is empty if the step had not begun. Result is that of the step.
  template <class Result = void>
  [[nodiscard]] std::vector<step_result<Result>> interrupted_results() {
    return results_of<Result>(steps_.interrupted_outcomes());
  }

  /// Sets a text of up to 1,024 bytes that clients see with the run, such as "unpaid".
  void set_status(std::string_view text) { steps_.set_status(text); }
  /// How long the run and its result are kept after its end: by default 7 days, and at most 10 years. Until then its key
  /// cannot start another run.
  void set_retention(flow_duration time) { steps_.set_retention(time.count()); }
  /// Stops the run if a later step of this call sends another message than it did when it was recorded. By default that is
  /// only reported by `workflow check`. It encodes those messages in every replay.
  void require_same_messages() { steps_.require_same_messages(); }

  [[nodiscard]] std::string_view key() const { return steps_.key(); }
  /// The class's `version` that the group had enabled when the run began. It stays the same for the whole run.
  [[nodiscard]] std::uint32_t version() const { return steps_.version(); }
  /// The sender of the signal that was received last, or else of the input.
  [[nodiscard]] caller_info caller() const { return steps_.caller(); }
  /// The time at which the last wait has ended, or else the run has begun.
  [[nodiscard]] std::chrono::sys_time<std::chrono::milliseconds> now() const {
    return std::chrono::sys_time<std::chrono::milliseconds>{std::chrono::milliseconds{steps_.now_ms()}};
  }
  /// A generator that differs for each run, and repeats its numbers in each replay. It is predictable: not for secrets.
  [[nodiscard]] prng& random() { return steps_.random(); }

private:
  template <class Event>
  static auto event_encoder(const Event* events) {
    static_cast<void>(is_event_type<&message_name<Event>>);
    return [events](std::size_t item) {
      return outgoing_message{message_name<Event>(), encode_value(events[item])};
    };
  }

  static std::optional<double> in_ms(std::optional<flow_duration> time) {
    return time ? std::optional{time->count()} : std::nullopt;
  }

  template <class Value>
  Value decoded(std::string_view bytes) {
    auto value = detail::decode_compatible<Value>(bytes, {steps_.allows_missing_fields()});
    if (!value)
      steps_.refuse_outcome();
    return std::move(value).value();
  }

  template <class Value>
  std::vector<step_result<Value>> results_of(const std::vector<step_outcome>& outcomes) {
    std::vector<step_result<Value>> results;
    for (const auto& outcome : outcomes) {
      if (!outcome.succeeded)
        results.emplace_back(outcome.timed_out, std::string{outcome.timed_out ? "timed out" : outcome.body});
      else if constexpr (std::is_void_v<Value>)
        results.emplace_back(std::monostate{});
      else
        results.emplace_back(decoded<Value>(outcome.body));
    }
    return results;
  }

  template <class Class, class Value, class Message>
  std::vector<step_result<Value>> exchange(step_kind kind, std::string_view actor, const Message* messages,
                                           std::size_t count, const call_options& options) {
    const auto encode = [&](std::size_t item) { return detail::message_for<Class>(actor, messages[item]); };
    return results_of<Value>(steps_.take({.kind = kind,
                                          .target = actor,
                                          .types = {message_name<Message>()},
                                          .count = count,
                                          .encode = std::ref(encode),
                                          .result_type = detail::result_name<Value>(),
                                          .timeout_ms = in_ms(options.timeout),
                                          .cancels_abandoned = options.cancel_abandoned}));
  }

  template <class Class, class Question>
  auto ask_each(std::string_view actor, const Question* questions, std::size_t count,
                std::optional<flow_duration> timeout) {
    detail::check_can_be_asked<Class, Question>();
    return exchange<Class, response_t<Class, Question>>(step_kind::ask, actor, questions, count, {timeout});
  }

  template <class Result, class Task>
  std::vector<step_result<Result>> perform_each(const Task* tasks, std::size_t count,
                                                const task_options& options) {
    static_assert(std::is_void_v<Result> || std::is_arithmetic_v<Result> || caf::has_type_id_v<Result>,
                  "quorate: add the task's result type to QUORATE_MESSAGES");
    return results_of<Result>(steps_.take({step_kind::perform,
                                           {},
                                           {message_name<Task>()},
                                           count,
                                           event_encoder(tasks),
                                           detail::result_name<Result>(),
                                           in_ms(options.timeout),
                                           false,
                                           options.attempts_max,
                                           options.pause.count()}));
  }

  template <class... Signals>
  std::optional<detail::received_t<Signals...>> await_signal(std::optional<double> timeout_ms) {
    const auto outcome =
        steps_
            .take(
                {.kind = step_kind::receive, .types = {message_name<Signals>()...}, .timeout_ms = timeout_ms})
            .front();
    std::optional<detail::received_t<Signals...>> received;
    const auto take_if_named = [&]<class Signal>(std::type_identity<Signal>) {
      if (outcome.succeeded && outcome.type == message_name<Signal>())
        received.emplace(decoded<Signal>(outcome.body));
    };
    (take_if_named(std::type_identity<Signals>{}), ...);
    return received;
  }

  flow_steps& steps_;
};

}  // namespace quorate
