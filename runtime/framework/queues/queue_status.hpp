// SPDX-License-Identifier: BSD-3-Clause
// Describes the task queues in a group's rows.
#pragma once

#include "actors/store.hpp"
#include "runtime/framework/queues/queue_requests.hpp"

#include <functional>

namespace quorate {

/// The queues of one workflow. `rows` are those of the actors' service.
struct queue_source {
  const store_view& rows;
  std::string_view workflow;
  std::uint64_t now_ms = 0;
  std::function<bool(std::string_view row)> is_foreign = {};  ///< see handler_call
};

/// A queue without rows is empty, and has the default settings.
[[nodiscard]] queue_wire::Summary summarize_queue(const queue_source& from, std::string_view name);
[[nodiscard]] queue_wire::Details show_queue(const queue_source& from, std::string_view name,
                                             const queue_wire::Show& wanted);
[[nodiscard]] queue_wire::Listing list_queues(const queue_source& from, const queue_wire::List& wanted);
[[nodiscard]] queue_wire::Details::GroupState describe_group(const queue_source& from, std::string_view queue,
                                                             std::string_view group);
/// See WaitState.is_due.
[[nodiscard]] bool is_claim_due(const queue_source& from, std::string_view queue, std::string_view worker);

}  // namespace quorate
