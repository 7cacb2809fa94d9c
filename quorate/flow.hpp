// SPDX-License-Identifier: BSD-3-Clause
// The steps of a workflow. quorate/workflow.hpp describes a workflow's class.
//
// Whenever a run can go on, its function is called again from the start. A recorded step returns its recorded result at
// once, and a step that has to wait leaves the function by an exception. So the function must be deterministic, has no
// input but its argument and `flow`, must not use `catch (...)`, and must not call a step in a destructor or a
// noexcept function.
#pragma once

#include "quorate/flow_types.hpp"
#include "quorate/state.hpp"

#include <caf/type_id.hpp>

#include <tuple>
#include <variant>

namespace quorate {

namespace detail {

class schedule_round;

template <class Run>
struct run_signature {
  static_assert(sizeof(Run) == 0,
                "quorate: a workflow needs `Result run(const Input&, quorate::flow&) const`");
};
template <class Class, class Result, class Input, std::derived_from<flow> Flow>
struct run_signature<Result (Class::*)(Input, Flow&) const> {
  using steps = Flow;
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

template <class Value>
void record_result_type() {
  if constexpr (std::is_class_v<Value> || std::is_enum_v<Value>)
    recorded_event_type<Value>();
}

template <class... Signals>
using received_t =
    std::conditional_t<sizeof...(Signals) == 1, std::tuple_element_t<0, std::tuple<Signals...>>,
                       std::variant<Signals...>>;

}  // namespace detail

/// The second argument of a workflow's `run`. A run may have 1,000 steps, where each question and task counts, and 1 MiB of
/// input, results and received signals. After a cancellation, the open or next `receive`, `sleep`, `perform`, `call` or wait throws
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
  [[nodiscard]] std::vector<step_result<response_t<Class, Question>>>
  ask_all(std::string_view actor, const std::vector<Question>& questions,
          std::optional<flow_duration> timeout = {}) {
    return ask_each<Class>(actor, questions.data(), questions.size(), timeout);
  }

  /// Queues `task` for a worker (cluster_access::serve_tasks), and waits for its result. The task may be handled more than
  /// once, always under the same event_info::id. Its result, of up to 64 KiB, is recorded once.
  template <class Result = void, class Task>
  step_result<Result> perform(const Task& task, const task_options& options = {}) {
    return result_of<Result>(steps_.take(task_step<Result>(&task, 1, options)).front());
  }
  /// The same for several tasks at once.
  template <class Result = void, class Task>
  [[nodiscard]] std::vector<step_result<Result>> perform_all(const std::vector<Task>& tasks,
                                                             const task_options& options = {}) {
    return results_of<Result>(steps_.take(task_step<Result>(tasks.data(), tasks.size(), options)));
  }

  /// Starts a run of the workflow of this name, unless its key has one with the same input, and waits for its end. Without a
  /// result, the step fails with the run's reason. A cancellation passes on to that run, and the step waits until it has ended.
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
  [[nodiscard]] std::vector<step_result<detail::result_t<Flow>>>
  call_all(std::string_view name, const std::vector<detail::input_t<Flow>>& inputs,
           std::optional<flow_duration> timeout = {}) {
    return call_all<Flow>(name, inputs, call_options{timeout});
  }
  template <class Flow, std::same_as<call_options> Options>
  [[nodiscard]] std::vector<step_result<detail::result_t<Flow>>>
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

  // These start a step like the functions above, but do not wait for it. Up to 256 may be open. When `run` returns or
  // restarts, the run waits for those that it has not cancelled. They and the waits need feature level 9.

  template <class Class, class Question>
  started_step<response_t<Class, Question>> start_ask(std::string_view actor, const Question& question,
                                                      std::optional<flow_duration> timeout = {}) {
    detail::check_can_be_asked<Class, Question>();
    using response = response_t<Class, Question>;
    return start<response>(question_step<response, Question>(
        step_kind::ask, actor, 1, question_encoder<Class>(actor, &question), {timeout}));
  }
  template <class Result = void, class Task>
  started_step<Result> start_perform(const Task& task, const task_options& options = {}) {
    return start<Result>(task_step<Result>(&task, 1, options));
  }
  template <class Flow>
  started_step<detail::result_t<Flow>> start_call(std::string_view name, const detail::input_t<Flow>& input,
                                                  const call_options& options = {}) {
    using result = detail::result_t<Flow>;
    return start<result>(question_step<result, detail::input_t<Flow>>(
        step_kind::call, name, 1, question_encoder<Flow>(name, &input), options));
  }
  started_step<void> start_sleep(flow_duration time) {
    return start<void>({.kind = step_kind::sleep, .timeout_ms = time.count()});
  }
  started_step<void> start_sleep_until(std::chrono::sys_time<flow_duration> due) {
    return start<void>(
        {.kind = step_kind::sleep, .timeout_ms = due.time_since_epoch().count(), .is_absolute = true});
  }

  /// Returns the step's result. It is no step if an earlier wait has shown that it has ended.
  template <class Value>
  step_result<Value> wait(const started_step<Value>& step) {
    steps_.take({.kind = step_kind::wait_all, .subjects = {&step.position_, 1}});
    return result_of<Value>(steps_.started_outcome(step.position_));
  }
  /// These two wait in one step until all have ended.
  template <class... Values>
  [[nodiscard]] std::tuple<step_result<Values>...> wait_all(const started_step<Values>&... all) {
    steps_.take({.kind = step_kind::wait_all, .subjects = std::vector<std::int32_t>{all.position_...}});
    return {wait(all)...};
  }
  template <class Value>
  [[nodiscard]] std::vector<step_result<Value>> wait_all(const std::vector<started_step<Value>>& all) {
    std::vector<std::int32_t> positions;
    positions.reserve(all.size());
    for (const auto& step : all)
      positions.push_back(step.position_);
    steps_.take({.kind = step_kind::wait_all, .subjects = positions});
    std::vector<step_result<Value>> results;
    results.reserve(all.size());
    for (const auto& step : all)
      results.push_back(wait(step));
    return results;
  }
  /// Returns the index of the candidate that has ended or arrived first. Then `wait` or `receive` returns it at once. The others
  /// go on. A step that has ended wins again if it is listed again.
  [[nodiscard]] std::size_t wait_first(const std::vector<awaitable>& candidates) {
    step_request wanted{.kind = step_kind::wait_first};
    std::vector<std::int32_t> positions;
    for (const auto& one : candidates) {
      positions.push_back(one.position_);
      if (one.position_ == signal_subject)
        wanted.types.push_back(one.signal_);
    }
    wanted.subjects = positions;
    return steps_.take(wanted).front().number.value_or(0);
  }
  template <class Value>
  [[nodiscard]] std::size_t wait_first(const std::vector<started_step<Value>>& candidates) {
    return wait_first(std::vector<awaitable>(candidates.begin(), candidates.end()));
  }
  /// For `wait_first`: a signal of this type waits for its `receive`.
  template <class Signal>
  [[nodiscard]] static awaitable signal() {
    return awaitable{signal_subject, message_name<detail::sent_signal_t<Signal>>()};
  }
  /// Asks a started step to end; `wait` then tells what became of it. A timer ends at once. A task ends with its current attempt,
  /// whose worker is told. A called run is cancelled if this call has started it. A question, or a step that has ended, is not affected.
  template <class Value>
  void cancel(const started_step<Value>& step) {
    steps_.take({.kind = step_kind::cancel, .subjects = {&step.position_, 1}});
  }

  /// Gives the sender of `request` its response, of up to 63 KiB. Only the first response or rejection counts.
  template <class Signal, class Response>
  void respond(const awaited_signal<Signal, Response>& request,
               const std::type_identity_t<Response>& response) {
    respond_with(request, false, [&] { return encode_value(response); });
  }
  template <class Signal>
  void respond(const awaited_signal<Signal>& request) {
    respond_with(request, false, [] { return std::string{}; });
  }
  /// The sender gets the reason, of up to 1,024 bytes, as it gets a handler's `rejection`.
  template <class Signal, class Response>
  void reject(const awaited_signal<Signal, Response>& request, std::string_view reason) {
    respond_with(request, true, [&] { return std::string{reason}; });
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
    static_cast<void>(is_flow_type<false, &message_name<Event>>);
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

  /// As state::log. It writes the line when the run first gets here, and not in later replays.
  template <class... Parts>
  void log(const Parts&... parts) const {
    if (steps_.is_past_journal())
      steps_.log(detail::log_text(parts...));
  }
  /// Sets a text of up to 1,024 bytes that clients see with the run, such as "unpaid".
  void set_status(std::string_view text) { steps_.set_status(text); }
  /// Sets a value of up to 16 KiB that `show_run` returns. Below feature level 9, it does nothing.
  template <class Value>
  void set_status_value(const Value& value) {
    static_assert(std::is_arithmetic_v<Value> || caf::has_type_id_v<Value>,
                  "quorate: add the status type to QUORATE_MESSAGES");
    detail::record_result_type<Value>();
    steps_.set_status_value(detail::result_name<Value>(), encode_value(value));
  }
  /// Sets one of up to 8 texts by which clients can search runs, such as a tenant. It stays through `restart_with`, and an empty
  /// value removes it. The name has up to 64 letters, digits or "_-.", and the value up to 256 bytes.
  void set_attribute(std::string_view name, std::string_view value) { steps_.set_attribute(name, value); }
  /// How long the run and its result are kept after its end: by default 7 days, and at most 10 years. Until then its key
  /// cannot start another run.
  void set_retention(flow_duration time) { steps_.set_retention(time.count()); }
  /// Drops the signals of these types that the run has not received at its end. Others become dead letters then.
  template <class... Signals>
  void discard_signals() {
    (steps_.discard_signals(message_name<detail::sent_signal_t<Signals>>()), ...);
  }
  /// A replay stops at a step that sends another message than it did when it was recorded. For a run that began below
  /// feature level 10, that holds only for the steps after this call.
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
  /// A generator that differs for each run, and repeats its numbers in each replay. Clients cannot predict it.
  [[nodiscard]] prng& random() { return steps_.random(); }

private:
  friend class detail::schedule_round;

  template <class Event>
  static auto event_encoder(const Event* events) {
    return [events](std::size_t item) { return detail::message_for_event(events[item]); };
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
  step_result<Value> result_of(const step_outcome& outcome) {
    if (!outcome.succeeded)
      return {std::nullopt, outcome};
    if constexpr (std::is_void_v<Value>)
      return step_result<Value>{std::monostate{}};
    else
      return step_result<Value>{decoded<Value>(outcome.body)};
  }

  template <class Value>
  std::vector<step_result<Value>> results_of(const std::vector<step_outcome>& outcomes) {
    std::vector<step_result<Value>> results;
    results.reserve(outcomes.size());
    for (const auto& outcome : outcomes)
      results.push_back(result_of<Value>(outcome));
    return results;
  }

  template <class Value>
  started_step<Value> start(step_request wanted) {
    wanted.is_started = true;
    return started_step<Value>{
        static_cast<std::int32_t>(steps_.take(wanted).front().number.value_or(INT32_MAX))};
  }

  template <class Signal, class Response, class Encode>
  void respond_with(const awaited_signal<Signal, Response>& request, bool rejects, const Encode& encode) {
    steps_.take({.kind = step_kind::respond,
                 .types = {message_name<Signal>()},
                 .encode =
                     [&](std::size_t) {
                       return outgoing_message{{}, encode()};
                     },
                 .result_type = detail::result_name<Response>(),
                 .signal = request.arrival_,
                 .rejects = rejects});
  }

  template <class Class, class Message>
  static auto question_encoder(const std::string_view& actor, const Message* messages) {
    return [&actor, messages](std::size_t item) { return detail::message_for<Class>(actor, messages[item]); };
  }

  template <class Value, class Message>
  static step_request question_step(step_kind kind, std::string_view actor, std::size_t count,
                                    std::function<outgoing_message(std::size_t)>&& encode,
                                    const call_options& options) {
    return {.kind = kind,
            .target = actor,
            .types = {message_name<Message>()},
            .count = count,
            .encode = std::move(encode),
            .result_type = detail::result_name<Value>(),
            .timeout_ms = in_ms(options.timeout),
            .cancels_abandoned = options.cancel_abandoned,
            .joins = options.join_existing ? run_join::any_input : run_join::same_input};
  }

  template <class Class, class Value, class Message>
  std::vector<step_result<Value>> exchange(step_kind kind, std::string_view actor, const Message* messages,
                                           std::size_t count, const call_options& options) {
    return results_of<Value>(steps_.take(question_step<Value, Message>(
        kind, actor, count, question_encoder<Class>(actor, messages), options)));
  }

  template <class Class, class Question>
  auto ask_each(std::string_view actor, const Question* questions, std::size_t count,
                std::optional<flow_duration> timeout) {
    detail::check_can_be_asked<Class, Question>();
    return exchange<Class, response_t<Class, Question>>(step_kind::ask, actor, questions, count, {timeout});
  }

  template <class Result, class Task>
  static step_request task_step(const Task* tasks, std::size_t count, const task_options& options) {
    static_assert(std::is_void_v<Result> || std::is_arithmetic_v<Result> || caf::has_type_id_v<Result>,
                  "quorate: add the task's result type to QUORATE_MESSAGES");
    detail::record_result_type<Result>();
    static_cast<void>(is_flow_type<true, &message_name<Task>>);
    static_cast<void>(is_task_result<&message_name<Task>, &detail::result_name<Result>>);
    return {.kind = step_kind::perform,
            .types = {message_name<Task>()},
            .count = count,
            .encode = event_encoder(tasks),
            .result_type = detail::result_name<Result>(),
            .timeout_ms = in_ms(options.timeout),
            .attempts_max = options.attempts_max,
            .pause_ms = options.pause.count(),
            .heartbeat_ms = in_ms(options.heartbeat_timeout),
            .priority = options.priority,
            .group = options.group,
            .queue = options.queue};
  }

  template <class... Signals>
  std::optional<detail::received_t<Signals...>> await_signal(std::optional<double> timeout_ms) {
    const auto outcome = steps_
                             .take({.kind = step_kind::receive,
                                    .types = {message_name<detail::sent_signal_t<Signals>>()...},
                                    .timeout_ms = timeout_ms})
                             .front();
    std::optional<detail::received_t<Signals...>> received;
    const auto take_if_named = [&]<class Listed>(std::type_identity<Listed>) {
      using sent = detail::sent_signal_t<Listed>;
      if (!outcome.succeeded || outcome.type != message_name<sent>())
        return;
      if constexpr (detail::signal_traits<Listed>::is_awaited)
        received.emplace(with_arrival<Listed>(decoded<sent>(outcome.body), outcome.number));
      else
        received.emplace(decoded<sent>(outcome.body));
    };
    (take_if_named(std::type_identity<Signals>{}), ...);
    return received;
  }

  template <class Awaited>
  static Awaited with_arrival(detail::sent_signal_t<Awaited> signal, std::optional<std::uint64_t> arrival) {
    return {std::move(signal), arrival};
  }

  flow_steps& steps_;
};

/// A `flow` that knows its workflow's class, so that waiting for a signal that is not in `signals` does not compile:
///   std::string run(const Place& place, quorate::flow_of<checkout>& flow) const;
template <class Class>
class flow_of : public flow {
public:
  using flow::flow;

  template <class... Signals, class... Timeout>
  auto receive(Timeout... timeout) {
    (check_listed<Signals>(), ...);
    return flow::receive<Signals...>(timeout...);
  }
  template <class Signal>
  [[nodiscard]] static awaitable signal() {
    check_listed<Signal>();
    return flow::signal<Signal>();
  }

private:
  template <class Signal>
  static constexpr void check_listed() {
    []<class... Listed>(messages<Listed...>) {
      static_assert((std::is_same_v<detail::sent_signal_t<Listed>, detail::sent_signal_t<Signal>> || ...),
                    "quorate: list this signal in the workflow's `using signals = quorate::messages<...>`");
    }(detail::member_messages<detail::signals_member, Class>{});
  }
};

}  // namespace quorate
