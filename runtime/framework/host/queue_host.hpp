// SPDX-License-Identifier: BSD-3-Clause
// Connects task queues to the timers, messages and events of their group.
#pragma once

#include "runtime/framework/host/command_effects.hpp"

#include <optional>
#include <string>

namespace quorate {

/// Whether a request or a letter is for one of a workflow's queues, and so runs no handler.
[[nodiscard]] bool is_for_queue(const actor_envelope& envelope);

/// \pre `is_for_queue`, the actor is a workflow, and the group has `task_queues_level`
[[nodiscard]] machine_answer execute_queue_message(const actor_envelope& envelope,
                                                   const command_effects::cause& why, machine_state& rows,
                                                   const group_location& at);
/// `envelope` is that of `call`. \pre `is_for_queue`, and the actor is a workflow
[[nodiscard]] machine_answer answer_queue_query(const actor_envelope& envelope, const handler_call& call);

/// Whether a consumer with these types would get nothing from `task_queues_level` on, if its actor is a workflow.
[[nodiscard]] bool takes_only_tasks(const google::protobuf::RepeatedPtrField<std::string>& types);
/// The error for such a consumer contains this text.
inline constexpr std::string_view retired_consumer_text = "task queues";
[[nodiscard]] machine_answer refuse_task_consumer(const effect_wire::Request::Consume& request);

}  // namespace quorate
