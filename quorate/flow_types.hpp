// SPDX-License-Identifier: BSD-3-Clause
// The arguments and results of a workflow's steps. quorate/flow.hpp includes it.
#pragma once

#include "runtime/framework/workflows/workflow_definition.hpp"

#include <variant>

namespace quorate {

class flow;

/// Any std::chrono duration converts to it.
using flow_duration = std::chrono::duration<double, std::milli>;

/// The response to a question, a task or a call; or else why there is none.
///
/// Each function examines the result. If a step has failed and the function drops its result unexamined, the run stops. One
/// failure stands for all that the same step or wait has returned.
template <class Value>
class [[nodiscard]] step_result {
public:
  using value_type = std::conditional_t<std::is_void_v<Value>, std::monostate, Value>;

  explicit step_result(value_type value) : value_(std::move(value)) {}
  step_result(bool timed_out, std::string reason) : timed_out_(timed_out), reason_(std::move(reason)) {}
  step_result(std::nullopt_t, const step_outcome& outcome)
      : timed_out_(outcome.timed_out), cancelled_(outcome.cancelled), is_exhausted_(outcome.is_exhausted),
        reason_(outcome.timed_out   ? "timed out"
                : outcome.cancelled ? "cancelled"
                                    : outcome.body),
        failure_(outcome.failure) {}

  /// Whether the step has a value, whatever that is.
  [[nodiscard]] bool succeeded() const { return examined(value_.has_value()); }
  explicit operator bool() const {
    static_assert(
        !std::is_same_v<Value, bool>,
        "quorate: write `*result` for the step's bool, or `result.succeeded()` for whether it has one");
    return succeeded();
  }
  /// Whether the target or the worker has refused it, or the called run has not completed.
  [[nodiscard]] bool rejected() const {
    return examined(!value_ && !timed_out_ && !cancelled_ && !is_exhausted_);
  }
  /// Whether its timeout has passed. A task may still be done. A question or call that has taken effect becomes a dead letter.
  [[nodiscard]] bool timed_out() const { return examined(timed_out_); }
  /// Whether `flow::cancel` has ended it without a result.
  [[nodiscard]] bool cancelled() const { return examined(cancelled_); }
  /// The text of the rejection, or of a task's last failure.
  [[nodiscard]] const std::string& reason() const {
    static_cast<void>(succeeded());
    return reason_;
  }
  /// Says that neither a failure nor a result after the timeout matters.
  void ignore() const {
    if (failure_)
      failure_->is_examined = failure_->is_ignored = true;
  }

  /// If the step has not succeeded, these throw a `rejection` with the reason. That ends the run as failed, or stops it if a task
  /// has used up its attempts.
  const value_type& value() const& {  // NOLINT(modernize-use-nodiscard): it also serves as a check
    if (value_)
      return *value_;
    if (examined(is_exhausted_) && failure_)
      throw task_failure{reason_, failure_->position};
    throw rejection{reason_};
  }
  value_type value() && { return std::as_const(*this).value(); }
  [[nodiscard]] const value_type& operator*() const& { return value(); }
  [[nodiscard]] value_type operator*() && { return std::as_const(*this).value(); }
  [[nodiscard]] const value_type* operator->() const { return &value(); }

private:
  [[nodiscard]] bool examined(bool property) const {
    if (failure_)
      failure_->is_examined = true;
    return property;
  }

  std::optional<value_type> value_;
  bool timed_out_ = false;
  bool cancelled_ = false;
  bool is_exhausted_ = false;
  std::string reason_;
  std::shared_ptr<step_failure> failure_;
};

/// Settings of `flow::perform`.
struct task_options {
  /// The step fails after this many failures of its task, including the deaths of its workers. At least 1.
  std::uint32_t attempts_max = 10;
  /// The wait after the first failure. It doubles with each further one, up to 5 minutes.
  flow_duration pause = std::chrono::seconds{1};
  /// For all attempts together, including the wait for a worker. By default there is none.
  std::optional<flow_duration> timeout = {};
  /// An attempt fails if its worker has begun it, and then sends no `task_heartbeat` for this long. It needs feature level 9.
  std::optional<flow_duration> heartbeat_timeout = {};
  /// From -100 to 100. A task begins before all waiting ones of its queue with a lower priority.
  int priority = 0;
  /// Such as a tenant, in up to 255 bytes. The groups of a queue take turns, and can have limits.
  std::string group = {};
  /// Up to 255 bytes; by default the name of the task's type, without its namespace. It needs feature level 10, below which
  /// `priority` and `group` have no effect.
  std::string queue = {};
};

/// Settings of `flow::call` and `flow::call_all`.
struct call_options {
  std::optional<flow_duration> timeout = {};
  /// Whether the called run is cancelled with its caller, at the timeout, or when the caller fails or is terminated. With `false` it
  /// outlives its caller. The default is `true`, unless the caller began below feature level 10. A run that this call has not
  /// started is left alone.
  std::optional<bool> cancel_abandoned = {};
  /// Returns the result of the key's run also if that has another input. By default the step fails then.
  bool join_existing = false;
};

/// A started step or a signal that `flow::wait_first` can wait for.
class awaitable {
  friend class flow;
  template <class Value>
  friend class started_step;

  explicit awaitable(std::int32_t position, std::string signal = {})
      : position_(position), signal_(std::move(signal)) {}

  std::int32_t position_;
  std::string signal_;
};

/// Names a step that the run has started. It is valid until `run` ends, and dropping it does not affect the step.
template <class Value>
class started_step {
public:
  started_step() = default;
  // NOLINTNEXTLINE(google-explicit-constructor): steps of any type go into one list
  operator awaitable() const { return awaitable{position_}; }

private:
  friend class flow;

  explicit started_step(std::int32_t position) : position_(position) {}

  std::int32_t position_ = INT32_MAX;
};

/// A signal whose sender waits for a Response. List this type in the workflow's `signals`, take it with `flow::receive`, and
/// pass it to `flow::respond` or `flow::reject`, at once or later. It needs feature level 9.
template <class Signal, class Response = void>
class awaited_signal {
public:
  [[nodiscard]] const Signal& operator*() const { return signal_; }
  [[nodiscard]] const Signal* operator->() const { return &signal_; }

private:
  friend class flow;

  awaited_signal(Signal signal, std::optional<std::uint64_t> arrival)
      : signal_(std::move(signal)), arrival_(arrival) {}

  Signal signal_;
  std::optional<std::uint64_t> arrival_;
};

namespace detail {

/// Describes an entry of a workflow's `signals`.
template <class Listed>
struct signal_traits {
  using sent = Listed;
  static constexpr bool is_awaited = false;
};
template <class Signal, class Response>
struct signal_traits<awaited_signal<Signal, Response>> {
  using sent = Signal;
  using response = Response;
  static constexpr bool is_awaited = true;
};

template <class Listed>
using sent_signal_t = typename signal_traits<Listed>::sent;

}  // namespace detail

}  // namespace quorate
