// SPDX-License-Identifier: BSD-3-Clause
// Lets a pool handle the tasks of a workflow.
//
//   parts.pools = {quorate::make_pool<mailer>("mailer", send_mail, {.instances = 8, .detached = true}),
//                  quorate::make_pool_worker<checkout, SendMail, mailer>("mail-tasks", "checkout", "mailer")};
#pragma once

#include "quorate/pool.hpp"

#include <type_traits>

namespace quorate {

namespace detail {

/// Every pool needs a message. This one returns its text.
struct task_dispatcher {
  using handle = caf::typed_actor<caf::result<std::string>(std::string)>;
};

struct unchanged_task {
  template <class Task>
  Task operator()(const Task& task, const event_info& /*info*/) const {
    return task;
  }
};

}  // namespace detail

/// Defines the pool `name`, whose instances are workers for the workflow's tasks of one type. They pass each task to the pool or
/// singleton `pool`, whose response is the task's result. A rejection fails the step, and any other error counts as an attempt. A task
/// that the pool does not begin at once returns to its queue. A call's deadline is nine tenths of `options.handler_timeout`, and at
/// most 24 hours.
///
/// `to_call` takes the task and its `event_info`, and returns the pool's message. Use it to pass `event_info::id` on as an idempotency key.
template <class Flow, class Task, class Pool, class ToCall = detail::unchanged_task>
[[nodiscard]] pool_definition
make_pool_worker(const std::string& name, const std::string& workflow, const std::string& pool,
                 const consumer_options& options = {.concurrency = 16}, ToCall to_call = {}) {
  using call = std::invoke_result_t<const ToCall&, const Task&, const event_info&>;
  using result = detail::handle_response_t<typename Pool::handle, call>;
  using dispatcher = detail::task_dispatcher::handle::extend<caf::result<result>(Task, event_info),
                                                             caf::result<void>(subscription_ended)>;
  const auto timeout = std::clamp(options.handler_timeout - options.handler_timeout / 10,
                                  std::chrono::milliseconds{1}, limits::pool_time_max);
  const auto encode = [pool, to_call](const caf::message& task) {
    return detail::pool_handle<Pool, typename Pool::handle>::encode(
        pool, to_call(task.get_as<Task>(0), task.get_as<event_info>(1)));
  };
  const detail::task_pool calls{encode, timeout, detail::is_idempotent<Pool, call>,
                                detail::has_pool_key<Pool, call>};
  const auto dispatch = [=](typename dispatcher::pointer self, const instance_context& context) ->
      typename dispatcher::behavior_type {
        const auto target = context.cluster().pool<Pool>(pool, timeout);
        context.cluster().serve_tasks<Flow, Task, result>(workflow, name, dispatcher{self}, options, calls);
        return {[](const std::string& text) { return text; },
                // Only tasks that are events, below feature level 10, come this way.
                [=](const Task& task, const event_info& info) -> caf::result<result> {
                  return self->delegate(
                      with_options(target), to_call(task, info),
                      request_options{.traceparent = info.traceparent, .tracestate = info.tracestate});
                },
                [self](const subscription_ended& ended) { self->quit(ended.reason); }};
      };
  return make_pool<detail::task_dispatcher>(name, dispatch);
}

}  // namespace quorate
