// SPDX-License-Identifier: BSD-3-Clause
// The names, keys, limits and requests of task queues.
#pragma once

#include "runtime/framework/effects/workflow_requests.hpp"
#include "runtime/framework/queues/queues.pb.h"

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace quorate {

namespace limits {
inline constexpr std::size_t queue_name_bytes_max = 255;   ///< also of a group, and of a worker's ID and name
inline constexpr int task_priority_max = 100;              ///< the lowest is its negative
inline constexpr std::uint32_t claimed_tasks_max = 1'024;  ///< in one claim
inline constexpr int worker_tasks_max = 4'096;
inline constexpr int queue_types_max = 256;
inline constexpr std::uint32_t listed_queue_rows_max = 1'000;
inline constexpr std::uint32_t queue_rate_max = 1'000'000;  ///< tasks in one period
inline constexpr std::uint64_t queue_rate_period_ms_max = 86'400'000;
/// With this much, a queue is full, and clients cannot start runs. The first is the default of a setting.
inline constexpr std::uint64_t waiting_tasks_max = 2'000'000;
inline constexpr std::uint64_t queue_bytes_max = std::uint64_t{4} << 30;
}  // namespace limits

/// The type of the event that wakes a worker. It has no body.
inline constexpr std::string_view worker_wake_type = "quorate.queue.Wake";

/// Returns the name of the queue for tasks of this type. It is `chosen`, or else the type's name without its namespace.
[[nodiscard]] std::string_view queue_name(std::string_view type, std::string_view chosen);

/// Returns the key under which a queue is an entity of its workflow. No run can have it.
[[nodiscard]] std::string queue_key(std::string_view name);
/// Whether it is such a key, or that of a worker's events.
[[nodiscard]] bool is_queue_key(std::string_view key);
/// The inverse of `queue_key`. Nothing for any other key, or a name that is empty or too long.
[[nodiscard]] std::optional<std::string_view> queue_name_in(std::string_view key);
/// Returns the key of the events that wake one worker. It belongs to the same shard as the queue's.
[[nodiscard]] std::string worker_key(std::string_view queue, std::string_view worker);

[[nodiscard]] std::string encode_queue_message(const queue_wire::Message& message);
/// `to` is a queue or a run.
[[nodiscard]] effect_wire::Letter queue_letter(effect_wire::Address to, const queue_wire::Message& message);
/// Nothing if the body is no queue_wire::Message.
[[nodiscard]] std::optional<queue_wire::Message> parse_queue_message(std::string_view body);

/// Encodes a client's command or query. `queue` is ignored for a List, which goes to every shard.
///
/// Below `task_queues_level`, a command fails with invalid_command, and a query with that or with not_spoken.
/// A Claim needs the grants of a worker, a Configure `admin`, and a query `read` for all keys of the workflow.
[[nodiscard]] actor_request queue_request(std::string_view workflow, std::string_view queue,
                                          const queue_wire::Message& message);

/// Joins the encoded pages of all shards into one of at most `limit` queues. Nothing if one is malformed.
[[nodiscard]] std::optional<queue_wire::Listing> merge_queue_listings(std::span<const std::string_view> pages,
                                                                      std::uint32_t limit);

}  // namespace quorate
