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
template <class Value>
class step_result {
public:
  using value_type = std::conditional_t<std::is_void_v<Value>, std::monostate, Value>;

  explicit step_result(value_type value) : value_(std::move(value)) {}
  step_result(bool timed_out, std::string reason) : timed_out_(timed_out), reason_(std::move(reason)) {}
  step_result(std::nullopt_t, const step_outcome& failure)
      : timed_out_(failure.timed_out), cancelled_(failure.cancelled),
        reason_(failure.timed_out   ? "timed out"
                : failure.cancelled ? "cancelled"
                                    : failure.body) {}

  /// Whether the step has succeeded, whatever its value is.
  explicit operator bool() const { return value_.has_value(); }
  /// Whether its timeout has passed. The question or task may still take effect.
  [[nodiscard]] bool timed_out() const { return timed_out_; }
  /// Whether `flow::cancel` has ended it without a result.
  [[nodiscard]] bool cancelled() const { return cancelled_; }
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
  bool cancelled_ = false;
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
  /// An attempt fails if its worker has begun it, and then sends no `task_heartbeat` for this long. It needs feature level 9.
  std::optional<flow_duration> heartbeat_timeout = {};
};

/// Settings of `flow::call` and `flow::call_all`.
struct call_options {
  std::optional<flow_duration> timeout = {};
  /// Cancels the called run once the step stops waiting for it: when the calling run is cancelled or terminated, or at the
  /// timeout. A run that this call has not started is left alone. It needs feature level 9.
  bool cancel_abandoned = false;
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
