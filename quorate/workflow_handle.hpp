// SPDX-License-Identifier: BSD-3-Clause
// The types behind cluster_access::workflow and cluster_access::serve_tasks.
#pragma once

#include "quorate/workflow.hpp"
#include "quorate/workflow_messages.hpp"
#include "runtime/framework/handles/handle_operation.hpp"

#include <caf/event_based_actor.hpp>
#include <caf/expected.hpp>
#include <caf/typed_actor.hpp>

namespace quorate::detail {

/// Returns the response for the encoded result of a run, or nothing if it is malformed.
using result_decoder = std::optional<caf::message> (*)(std::string_view bytes);

template <class Result>
std::optional<caf::message> decode_result([[maybe_unused]] std::string_view bytes) {
  if constexpr (std::is_void_v<Result>) {
    return caf::message{};
  } else {
    static_assert(caf::has_type_id_v<caf::detail::squash_if_int_t<Result>>,
                  "quorate: add the workflow's result and response types to QUORATE_MESSAGES");
    auto value = decode_compatible<Result>(bytes);
    return value ? std::optional{caf::make_message(std::move(*value))} : std::nullopt;
  }
}

/// Adds the operations for the messages of quorate/workflow_messages.hpp.
[[nodiscard]] std::vector<handle_operation>
with_run_operations(std::vector<handle_operation> operations, const std::string& name, result_decoder decode);

/// Adds those for `task_heartbeat`, `complete_task` and `fail_task`.
void add_task_operations(std::vector<handle_operation>& operations, const std::string& name);
/// Makes the operation of a signal wait for the run's response.
[[nodiscard]] handle_operation with_later_response(handle_operation signal, const std::string& name,
                                                   result_decoder decode);

template <class Handle, class Result>
struct workflow_handle_type;

template <class... Signatures, class Result>
struct workflow_handle_type<caf::typed_actor<Signatures...>, Result> {
  using type = caf::typed_actor<Signatures..., caf::result<Result>(await_run),
                                caf::result<run_info>(show_run), caf::result<run_info>(cancel_run),
                                caf::result<run_info>(retry_run), caf::result<run_info>(terminate_run),
                                caf::result<run_info>(erase_run), caf::result<task_status>(task_heartbeat),
                                caf::result<void>(complete_task), caf::result<void>(fail_task)>;
};

/// How tasks become calls of a pool.
struct task_pool {
  /// Takes the message `(Task, event_info)`. Unset if the worker is an actor.
  std::function<actor_request(const caf::message& task)> encode = {};
  std::chrono::milliseconds timeout = {};
  bool is_idempotent = false;
  bool has_key = false;  ///< so one call may have to wait while others could begin
};

/// How a worker of one type of task is called.
struct task_worker {
  using completion = std::function<void(const caf::expected<std::string>& encoded)>;

  caf::actor receiver;
  std::string result_type;
  void (*request)(caf::event_based_actor* self, const caf::actor& receiver, caf::message task,
                  const completion& done) = nullptr;
  task_pool pool = {};  ///< gets the tasks of a queue in place of `receiver`
};

template <class Result>
void request_task(caf::event_based_actor* self, const caf::actor& receiver, caf::message task,
                  const task_worker::completion& done) {
  const auto fail = [done](const caf::error& error) { done(error); };
  auto pending = self->request(receiver, caf::infinite, std::move(task));
  if constexpr (std::is_void_v<Result>) {
    pending.then([done] { done(std::string{}); }, fail);
  } else {
    const auto succeed = [done](const Result& result) {
      try {
        done(encode_value(result));
      } catch (const std::invalid_argument& e) {
        done(caf::make_error(caf::sec::runtime_error, std::string{e.what()}));
      }
    };
    pending.then(succeed, fail);
  }
}

}  // namespace quorate::detail
